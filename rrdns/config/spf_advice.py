"""Warns about SPF records that authorize a node only while it is in rotation."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from ipaddress import ip_address, ip_network
from itertools import filterfalse

from rrdns.config.document import Path
from rrdns.config.mistyped_names import scalars
from rrdns.config.report import Report
from rrdns.model import spf
from rrdns.model.hosts import Host
from rrdns.model.names import Name, from_text, suffix_offsets
from rrdns.model.rrtypes import AAAA, CNAME, MX, TXT, A
from rrdns.model.settings import Config
from rrdns.model.zone_map import own_zones
from rrdns.model.zones import Contents, RRset

# A placeholder name that represents any domain that uses a profile.
_ANY_DOMAIN = from_text("domain.invalid.")
_MAX_CNAMES = 8


def check_spf(report: Report, config: Config, zone_keys: Mapping[Name, str]) -> None:
    """Check the SPF records of all zones and profiles; `zone_keys` are the zones' YAML keys."""
    zones = {apex: zone.contents for apex, zone in own_zones(config.zones).items()}
    for apex, key in zone_keys.items():
        _check(report, ("zones", key), apex, _OwnZones(config, zones))
    for name, profile in config.profiles.items():
        _check(report, ("profiles", name), _ANY_DOMAIN, _OwnZones(config, zones, profile.contents))


def _check(report: Report, section: Path, apex: Name, zones: _OwnZones) -> None:
    contents, _ = zones.locate(apex)
    records = SpfRecords(zones.rdatas, zones.rotating)
    for prefix in contents.rrsets if contents else ():
        for record in records.spf_records(prefix + apex):
            if term := records.unstable_term(record, prefix + apex):
                message = (
                    f"{term} allows only the nodes that are in rotation, so mail from the others"
                    " fails SPF: list the nodes' addresses with ip4: and ip6:"
                )
                report.warning(report.at(*_path_of(report, section, record)), message)


def _path_of(report: Report, section: Path, record: str) -> Path:
    """Return the YAML path of a record, or the path of `file` if it comes from a zone file."""
    tree = report.document.tree
    for step in report.written(section):
        tree = tree.get(step) if isinstance(tree, dict) else None
    paths = (path for path, scalar in scalars(tree, section) if scalar.text.strip('"') == record)
    return next(paths, (*section, "file"))


class _OwnZones:
    """Looks up names in our own zones and profiles, as a receiver's resolver would."""

    def __init__(
        self, config: Config, zones: Mapping[Name, Contents], profile: Contents | None = None
    ) -> None:
        self._config = config
        self._zones = zones
        self._profile = profile

    def locate(self, name: Name) -> tuple[Contents | None, bytes]:
        """Return our zone that contains a name (or None), and the name relative to that zone."""
        # The name of an SPF term is empty if it has macros, which only a receiver can expand.
        for offset in suffix_offsets(name) if name else ():
            apex = name[offset:]
            contents = self._profile if apex == _ANY_DOMAIN else self._zones.get(apex)
            if contents is None and (profile := self._config.domains.get(apex)):
                contents = profile.contents
            if contents is not None:
                return contents, name[:offset]
        return None, name

    def _at(self, name: Name) -> tuple[Mapping[int, RRset], Host | None]:
        for _ in range(_MAX_CNAMES):
            contents, prefix = self.locate(name)
            if contents is None:
                break
            types = contents.rrsets.get(prefix, {})
            if CNAME not in types:
                return types, contents.hosts.get(prefix)
            name = types[CNAME].rdatas[0].lower()
        return {}, None

    def rdatas(self, name: Name, rrtype: int) -> Sequence[bytes]:
        """Return the static records of a name."""
        if rrset := self._at(name)[0].get(rrtype):
            return rrset.rdatas
        if rrtype == MX and self.locate(name)[0]:
            # The name has no MX record yet: assume that its future MX records will name our hosts.
            return [b"\0\0" + host.name for host in self._config.hosts()]
        return ()

    def rotating(self, name: Name) -> list[str]:
        """Return the addresses that a name returns only while they are in rotation."""
        host = self._at(name)[1]
        return [member.target.address for member in host.members] if host else []


@dataclass(frozen=True)
class SpfRecords:
    """Evaluates SPF records. Both functions follow aliases.

    `rdatas` returns the records of a name and type. `rotating` returns all addresses of a
    health-checked name, and none for any other name.
    """

    rdatas: Callable[[Name, int], Sequence[bytes]]
    rotating: Callable[[Name], Collection[str]]

    def spf_records(self, name: Name) -> list[str]:
        """Return the SPF records at a name."""
        return spf.spf_records(map(spf.txt_text, self.rdatas(name, TXT)))

    def unstable_term(self, record: str, owner: Name) -> str | None:
        """Return the first SPF term that authorizes an address only while it is in rotation."""
        for mechanism in spf.mechanisms(record, owner):
            names = self._names(mechanism) if mechanism.passes else []
            for addresses in filter(None, map(self.rotating, names)):
                stable = self._allowed(record, owner, set()) + _always_matched(mechanism, addresses)
                if spf.without(map(ip_network, addresses), stable):
                    return mechanism.written
        return None

    def _names(self, mechanism: spf.Mechanism) -> list[Name]:
        """Return the names whose addresses an SPF mechanism (a or mx) matches."""
        if mechanism.kind == "mx":
            return [rdata[2:].lower() for rdata in self.rdatas(mechanism.name, MX)]
        return [mechanism.name] if mechanism.kind == "a" else []

    def _allowed(self, record: str, owner: Name, seen: set[Name]) -> list[spf.Network]:
        """Return the networks that always pass SPF, regardless of which nodes are in rotation."""
        seen.add(owner)
        return spf.allowed(
            [
                (each.passes, list(self._matched(each, seen)))
                for each in spf.mechanisms(record, owner)
            ]
        )

    def _matched(self, mechanism: spf.Mechanism, seen: set[Name]) -> Iterator[spf.Network]:
        yield from mechanism.networks
        for name in filterfalse(self.rotating, self._names(mechanism)):
            rdatas = (*self.rdatas(name, A), *self.rdatas(name, AAAA))
            yield from (mechanism.around(str(ip_address(rdata))) for rdata in rdatas)
        is_new = mechanism.name not in seen and len(seen) <= spf.MAX_LOOKUPS
        if mechanism.kind == "include" and is_new:
            for record in self.spf_records(mechanism.name):
                yield from self._allowed(record, mechanism.name, seen)


def _always_matched(mechanism: spf.Mechanism, addresses: Collection[str]) -> list[spf.Network]:
    """Return the networks that a term such as mx/24 matches regardless of node health.

    A network qualifies if it contains all of the host's addresses of that address family.
    """
    networks = set(map(mechanism.around, addresses))
    versions = [network.version for network in networks]
    return [
        each for each in networks if each.num_addresses > 1 and versions.count(each.version) == 1
    ]
