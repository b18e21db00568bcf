"""Items of `domains` with `primaries`: the zones that are transferred from other servers."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

from rrdns.config.hostnames import absolute, check_hostname
from rrdns.config.lists.domains import parse_names
from rrdns.config.lists.reserved_names import refused_names
from rrdns.config.report import Report
from rrdns.config.schema import DomainsModel, RootModel
from rrdns.features.hosted_zones.overlay import remaining
from rrdns.features.primaries.model import Primary, PrimarySettings, PrimarySource
from rrdns.features.secondaries.config import Keys, known_key
from rrdns.model.names import Name, to_bare_text
from rrdns.model.zones import HostedZoneInfo, Profile, Zone

# Keys that an item with `primaries` must not have, because they name other lists of domains.
_OTHERS = ("file", "zone_files")


def read_intake(
    report: Report,
    root: RootModel,
    keys: Keys,
    taken: Mapping[Name, str],
    written: Collection[Name],
) -> PrimarySettings:
    """Return the settings for incoming transfers, with one source per item that has `primaries`.

    `taken` maps the names that cannot be filtered domains to the reason. `written` holds the
    domains that the configuration file itself lists.
    """
    feeds: dict[str, PrimarySource] = {}
    known: set[Name] = set()
    for index, entry in enumerate(root.domains):
        if not entry.primaries:
            if entry.catalog is not None:
                message = "`catalog` needs `primaries`: add the servers to transfer it from"
                report.error(report.at("domains", index, "catalog"), message)
            continue
        feed = _feed(report, index, entry, keys)
        if feed is None or entry.profile not in root.profiles:
            continue
        if any(
            feed.catalog is not None and feed.catalog == each.catalog for each in feeds.values()
        ):
            message = "this catalog is listed already: name all its primaries in one item"
            report.error(report.at("domains", index, "catalog"), message)
            continue
        number, name = 1, feed.name
        while name in feeds:
            number += 1
            name = f"{feed.name}#{number}"
        zones = _zones(report, index, entry, taken, (written, known))
        known.update(zones)
        overlay = tuple(root.profiles[entry.profile].overlay)
        feeds[name] = PrimarySource(
            name, entry.profile, feed.primaries, overlay, zones, feed.catalog
        )
    transfers = root.transfers
    return PrimarySettings(
        tuple(feeds.values()), transfers.max_records, transfers.max_octets, transfers.timeout
    )


def _feed(report: Report, index: int, entry: DomainsModel, keys: Keys) -> PrimarySource | None:
    """Return the primaries of one item of `domains`, without its zones yet; None after an error."""
    here = "domains", index
    others = any(getattr(entry, key) for key in (*_OTHERS, *entry.kinds()))
    if others or bool(entry.names) == bool(entry.catalog):
        message = (
            "an item with `primaries` needs either `names` or `catalog`, and cannot have another"
            " source of domains"
        )
        report.error(report.at(*here, "primaries"), message)
        return None
    primaries = []
    for number, model in enumerate(entry.primaries):
        key = None
        if model.key is not None:
            place = report.at(*here, "primaries", number, "key")
            key = known_key(report, place, model.key, keys)
            if key is None:
                return None
        primaries.append(Primary(model.address, model.port, key))
    catalog, name = None, str(primaries[0])
    if entry.catalog is not None:
        try:
            catalog = check_hostname(absolute(entry.catalog))
        except ValueError as error:
            report.error(report.at(*here, "catalog"), str(error))
            return None
        name = to_bare_text(catalog)
    return PrimarySource(name, entry.profile, tuple(primaries), (), (), catalog)


def _zones(
    report: Report,
    index: int,
    entry: DomainsModel,
    taken: Mapping[Name, str],
    others: Sequence[Collection[Name]],
) -> tuple[Name, ...]:
    found = parse_names(entry.names)
    bad = list(found.errors)
    refused = refused_names(found.names, taken)
    good: dict[Name, None] = {}
    for item, name in zip(found.lines, found.names, strict=True):
        if name in refused:
            bad.append((item, refused[name]))
        elif name in good or any(name in domains for domains in others):
            shown = to_bare_text(name)
            bad.append((item, f"{shown} is also listed elsewhere: remove one of the two entries"))
        else:
            good[name] = None
    for item, message in bad:
        report.error(report.at("domains", index, "names", item), message)
    return tuple(good)


def given_names(intake: PrimarySettings) -> dict[Name, str]:
    """Map each zone from a primary to the error to report if a zone file also defines it."""
    names = (name for feed in intake.feeds for name in feed.zones)
    return dict.fromkeys(names, "is transferred from primaries")


def waiting_zones(
    feeds: Iterable[PrimarySource], profiles: Mapping[str, Profile]
) -> Iterator[Zone]:
    """Yield a placeholder for each zone from a primary, to serve until its first transfer."""
    for feed in feeds:
        contents = remaining({}, profiles[feed.profile].contents, feed.overlay)
        hosted = HostedZoneInfo(feed.profile, feed.name, {})
        yield from (Zone(apex, contents, hosted) for apex in feed.zones)
