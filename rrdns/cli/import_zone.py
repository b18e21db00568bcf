"""The `rrdns import-zone` command: converts zone files to a configuration, and verifies it."""

import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import click

from rrdns.cli.import_verification import differences
from rrdns.cli.options import DomainName, json_option, print_json
from rrdns.config.hostnames import prefix
from rrdns.config.import_hosts import chosen_hosts, unchecked_hosts
from rrdns.config.import_zone import ImportedZone, configuration
from rrdns.features.whole_zones.file_names import named_after
from rrdns.features.whole_zones.files import read_zone_file
from rrdns.features.whole_zones.owner_records import soa_of
from rrdns.features.whole_zones.unsupported_records import MORE_SOAS, DroppedRRset, answerable
from rrdns.model.abridged import abridged
from rrdns.model.errors import ConfigError, Problem, RrdnsError, Severity
from rrdns.model.names import Name, Prefix, is_below, labels, to_text
from rrdns.model.rrtypes import NS, SOA, TYPE_NUMBERS
from rrdns.model.texts import escaped
from rrdns.model.zones import RRset
from rrdns.zonefile.rdata import rdata_text
from rrdns.zonefile.reader import FileRRset, ZoneText

EXIT_DIFFERENT = 1
# Record types that DNSSEC signing generates. SIG (24) and NXT (30) are the predecessors of RRSIG
# and NSEC (RFC 2535); BIND keeps its signing state in type 65534.
_SIGNING = frozenset({
    24, 30, 65534, *(TYPE_NUMBERS[mnemonic] for mnemonic in (
        "RRSIG", "NSEC", "NSEC3", "NSEC3PARAM", "DNSKEY", "CDS", "CDNSKEY", "ZONEMD")),
})  # fmt: skip
_ALIKE = 3
_LABELS = 2
_AUTOMATIC, _USUAL_SECONDS = 1, 300
_DETAIL = re.compile(r"\S*[.:0-9]\S*")


@click.command("import-zone")
@click.argument(
    "files", metavar="FILE...", nargs=-1, required=True, type=click.Path(path_type=Path)
)
@click.option("--zone", "apex", type=DomainName(), help="The zone name, if FILE does not state it.")
@click.option(
    "--host",
    "hosts",
    type=DomainName(),
    multiple=True,
    help="A host name whose addresses are filtering nodes; may be repeated. The default is the"
    " hosts in the zones' MX records.",
)
@json_option
def import_zone(
    files: tuple[Path, ...], apex: Name | None, hosts: tuple[Name, ...], as_json: bool
) -> None:
    """Convert zone files to a configuration with health checks for their MX hosts, and print it.

    The addresses of the MX hosts become nodes, everything else becomes static records. The result
    is read back and compared with the files; differences are reported on stderr, with exit 1.

    \b
    Examples: rrdns import-zone db.example.com > rrdns.yaml
              rrdns import-zone zones/*.zone > rrdns.yaml
    """
    if apex is not None and len(files) > 1:
        raise click.UsageError("--zone works with only one file: import the files one by one")
    read = [_zone(*_read(file, apex), file) for file in files]
    zones = [zone for zone, _ in read]
    _check_distinct(zones)
    chosen = list(dict.fromkeys(_host(zones, host) for host in hosts)) or chosen_hosts(zones)
    text = configuration(zones, chosen, rdata_text)
    if not as_json:
        click.echo(text, nl=False)
    if not chosen:
        _note(
            "no MX host has an address in these zones, so there are no nodes in the output. Name"
            " the MX hosts with --host, or copy the zones into the configuration that has your"
            " nodes. To filter a domain's mail, you need not import its zone: list the domain"
            " under `domains`"
        )
    if unchecked := [to_text(name) for name in unchecked_hosts(zones, chosen)]:
        _note(
            "these hosts keep static addresses, without health checks:"
            f" {_abridged_names(unchecked)}; if they are filtering nodes, name them with --host"
        )
    mismatches = [f"left out: {each}" for _, specials in read for each in specials]
    mismatches += differences(text, zones)
    _report(mismatches)
    if as_json:
        print_json({"ok": not mismatches, "configuration": text, "differences": mismatches})
    if mismatches:
        sys.exit(EXIT_DIFFERENT)


def _host(zones: Sequence[ImportedZone], host: Name) -> Name:
    """Return the absolute name of a --host argument, which may be relative to one of the zones."""
    for name in (host, *(host[:-1] + zone.apex for zone in zones)):
        if any(zone.may_be_host(name) for zone in zones):
            return name
    shown = ", ".join(zone.source for zone in zones)
    raise RrdnsError(
        f"{shown} has no address for {to_text(host)} that can be used as a node's address"
    )


# --- reading one zone file --------------------------------------------------------------------


def _read(file: Path, wanted: Name | None) -> tuple[ZoneText, Name | None]:
    """Parse a zone file, and return it with the zone name from --zone or from the file name."""
    parsed = read_zone_file(file, wanted)
    named = named_after(str(file)) if parsed.nameless else None
    if named is None or len(labels(named)) < _LABELS:
        return parsed, wanted
    _note(f"{file} does not name its zone: assuming {to_text(named)} from the file name")
    return read_zone_file(file, named), named


def _zone(
    parsed: ZoneText, wanted: Name | None, file: Path
) -> tuple[ImportedZone, Sequence[Problem]]:
    """Convert a parsed file to a zone; also return a problem for each provider-specific record.

    Those records are not imported, although the old provider serves them.
    """
    specials = [problem for _, problem in parsed.specials]
    problems = [each for each in parsed.problems if each not in specials]
    errors = [each for each in problems if each.severity is Severity.ERROR]
    if parsed.nameless:
        raise RrdnsError(f"{file} does not name its zone: specify it, as in --zone example.com")
    if errors:
        raise ConfigError(errors)
    _report(map(str, (*problems, *parsed.remarks)))
    apex = wanted or parsed.apex
    if apex is None:
        raise RrdnsError(f"{file} has no SOA: it is not a complete zone")
    rrsets: dict[Name, dict[int, RRset]] = {}
    sets: dict[Prefix, dict[int, RRset]] = {}
    for each in _importable(parsed.rrsets, apex, file):
        if each.rrset.rrtype == SOA and each.owner == apex:
            rrsets[apex] = {SOA: replace(each.rrset, rdatas=each.rrset.rdatas[:1])}
            if len(each.rrset.rdatas) > 1:
                _note(f"{file}: {DroppedRRset(apex, SOA, MORE_SOAS)}")
        else:
            sets.setdefault(prefix(each.owner, apex), {})[each.rrset.rrtype] = each.rrset
    fitting, left = answerable(apex, sets)
    _report(f"{file}: {each}" for each in left)
    for owner, types in fitting.items():
        if types:
            rrsets.setdefault(owner + apex, {}).update(_with_usual_ttls(types))
    if any(
        rrset.ttl_seconds == _AUTOMATIC for types in fitting.values() for rrset in types.values()
    ):
        _note(
            f"{file}: a TTL of 1 means 'automatic' at the DNS provider, so it was changed to"
            f" {_USUAL_SECONDS}"
        )
    own = rrsets.get(apex, {})
    if SOA not in own:
        raise RrdnsError(_without_soa(apex, parsed.apex, file))
    if NS not in own:
        # Some providers omit the apex NS records from an export, since users cannot edit them.
        server = soa_of(own[SOA]).mname
        own[NS] = RRset(NS, own[SOA].ttl_seconds, (server,))
        shown = to_text(server)
        _note(
            f"{file} has no NS at {to_text(apex)}: using {shown} from its SOA; list your own name"
            " servers under `nameservers` in the output"
        )
    return ImportedZone(apex, rrsets, str(file)), specials


def _with_usual_ttls(types: Mapping[int, RRset]) -> Mapping[int, RRset]:
    """Return the RRsets with each TTL of 1 (Cloudflare's "automatic") replaced by 300."""
    return {
        rrtype: replace(rrset, ttl_seconds=_USUAL_SECONDS)
        if rrset.ttl_seconds == _AUTOMATIC
        else rrset
        for rrtype, rrset in types.items()
    }


def _without_soa(apex: Name, owner: Name | None, file: Path) -> str:
    shown = f"{file} has no SOA at {to_text(apex)}"
    if owner is not None and owner != apex:
        dot = ": is a dot missing at the end of a name?" if is_below(owner, apex) else ""
        return f"{shown}, but at {to_text(owner)}{dot}"
    return f"{shown}: if that is the wrong zone, name the right one with --zone"


def _importable(rrsets: Iterable[FileRRset], apex: Name, file: Path) -> Iterator[FileRRset]:
    """Yield the RRsets to import; skip DNSSEC and out-of-zone records with a note on stderr."""
    signed, outside, doubled = False, [], []
    for each in rrsets:
        if each.rrset.rrtype in _SIGNING:
            signed = True
        elif not is_below(each.owner, apex):
            outside.append(to_text(each.owner))
        else:
            if each.owner.endswith(apex[:-1] + apex):
                doubled.append(to_text(each.owner))
            yield each
    if signed:
        _note(
            f"{file}: left out the DNSSEC records. While the parent zone has a DS, resolvers"
            " refuse unsigned answers: enable dnssec for this zone, or have the DS removed first"
        )
    if outside:
        _note(
            f"{file}: left out names outside the zone {to_text(apex)}: {_abridged_names(outside)}"
        )
    if doubled:
        _note(f"{file}: is a dot missing at the end of these names? {_abridged_names(doubled)}")


def _check_distinct(zones: Sequence[ImportedZone]) -> None:
    first: dict[Name, ImportedZone] = {}
    for zone in zones:
        other = first.setdefault(zone.apex, zone)
        if other is not zone:
            raise RrdnsError(
                f"{zone.source} and {other.source} both contain the zone {to_text(zone.apex)}"
            )


# --- messages on stderr ----------------------------------------------------------------------


def _note(text: str) -> None:
    click.echo(escaped(text), err=True)


def _report(lines: Iterable[str]) -> None:
    """Print lines on stderr; summarize a series of lines that differ only in names or numbers."""
    alike: dict[str, list[str]] = {}
    for line in lines:
        alike.setdefault(_DETAIL.sub("", line), []).append(line)
    for same in alike.values():
        if len(same) > _ALIKE:
            _note(f"{same[0]} (and {len(same) - 1} more like this)")
        else:
            for line in same:
                _note(line)


def _abridged_names(names: Sequence[str]) -> str:
    return abridged(list(dict.fromkeys(names)), _ALIKE)
