"""Collects the RRsets of a zone or profile, and checks that each is defined in only one place."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field

from rrdns.config.document import InvalidValue, Tree
from rrdns.config.hostnames import from_key, prefix
from rrdns.config.record_values import Apex, presentation, same_key
from rrdns.config.report import Place, Report
from rrdns.config.schema import RecordModel
from rrdns.model.hosts import Host
from rrdns.model.names import ROOT, Name, Prefix, prefix_to_text, suffix_offsets
from rrdns.model.rrtypes import (
    AAAA,
    CNAME,
    DNAME,
    META_TYPES,
    NS,
    SIGNING_TYPES,
    SOA,
    SPECIAL_TYPES,
    A,
    type_number,
    type_text,
)
from rrdns.model.zones import RRset

RdataParser = Callable[[int, str, Name], bytes]

# A name may have at most one record of each of these types.
_SINGLE = {CNAME: "CNAME", DNAME: "DNAME"}


@dataclass(slots=True)
class Rrsets:
    """Collects the RRsets of one zone or profile, and where each was defined."""

    report: Report
    sets: dict[Prefix, dict[int, RRset]] = field(default_factory=dict)
    places: dict[tuple[Prefix, int], Place] = field(default_factory=dict)

    def add(self, owner: Prefix, rrset: RRset, place: Place) -> None:
        """Add one RRset; report an error if its name and type are already defined elsewhere."""
        first = self.places.setdefault((owner, rrset.rrtype), place)
        if first is not place:
            message = (
                f"{_shown(owner)} {type_text(rrset.rrtype)} is already defined at {first}:"
                " keep one of the two"
            )
            self.report.error(place, message)
            return
        if rrset.rrtype in _SINGLE and len(rrset.rdatas) > 1:
            message = f"a name can have only one {_SINGLE[rrset.rrtype]}: keep one value"
            self.report.error(place, message)
        self.sets.setdefault(owner, {})[rrset.rrtype] = rrset

    def check(self, hosts: Mapping[Prefix, Host]) -> None:
        """Report records that conflict with a host, a CNAME or a DNAME."""
        for (owner, rrtype), place in self.places.items():
            if owner in hosts and rrtype in (A, AAAA, CNAME):
                message = (
                    f"{_shown(owner)} is a host, so rrdns generates its address records:"
                    f" remove this {type_text(rrtype)}"
                )
                self.report.error(place, message)
            elif rrtype == CNAME and (len(self.sets[owner]) > 1 or not owner):
                message = (
                    "the apex has SOA and NS, so it cannot have a CNAME: use A and AAAA"
                    if not owner
                    else f"{_shown(owner)} has other records, so it cannot also have a CNAME"
                )
                self.report.error(place, message)
        self._check_redirections(hosts)

    def _check_redirections(self, hosts: Mapping[Prefix, Host]) -> None:
        """Report names below a DNAME, and delegations at a DNAME (RFC 6672, sections 2.3, 2.4)."""
        redirections = {owner for owner, rrtype in self.places if rrtype == DNAME}
        for (owner, rrtype), place in self.places.items():
            above = _nearest(redirections, owner)
            if above is not None:
                message = f"is below the DNAME of {_shown(above)}, which hides it"
                self.report.error(place, f"{_shown(owner)} {type_text(rrtype)} {message}")
            elif rrtype == NS and owner and owner in redirections:
                message = f"{_shown(owner)} has a DNAME, so it cannot also be delegated"
                self.report.error(place, message)
        for owner in hosts:
            above = _nearest(redirections, owner)
            if above is not None:
                message = (
                    f"this DNAME would hide the host {_shown(owner)}: remove the DNAME or the host"
                )
                self.report.error(self.places[above, DNAME], message)


def _nearest(redirections: set[Prefix], owner: Prefix) -> Prefix | None:
    """Return the nearest name above `owner` that has a DNAME."""
    above = [owner[offset:] for offset in suffix_offsets(owner + ROOT)][1:]
    return next((name for name in above if name in redirections), None)


def _shown(owner: Prefix) -> str:
    return prefix_to_text(owner) or "the apex"


@dataclass(frozen=True)
class RecordReader:
    """Reads the `records` of zones and profiles; `parse_rdata` converts text to wire format."""

    report: Report
    parse_rdata: RdataParser

    def read(
        self,
        path: tuple[str, ...],
        apex: Apex,
        records: Mapping[str, list[RecordModel]],
        ttl_seconds: int,
        into: Rrsets,
    ) -> None:
        """Add all static records below `path`; `apex` is None in a profile."""
        for key, models in records.items():
            try:
                owner = _owner(key, apex)
            except ValueError as error:
                self.report.error(self.report.at_key(*path, key), str(error))
                continue
            for index, model in enumerate(models):
                here: tuple[str | int, ...] = (*path, key, index)
                rrset = self._rrset(here, owner, apex, model, ttl_seconds)
                if rrset is not None:
                    into.add(owner, rrset, self.report.at(*here))

    def _rrset(
        self,
        here: tuple[str | int, ...],
        owner: Prefix,
        apex: Apex,
        model: RecordModel,
        ttl_seconds: int,
    ) -> RRset | None:
        try:
            rrtype = _record_type(model.type, owner)
        except ValueError as error:
            self.report.error(self.report.at(*here, "type"), str(error))
            return None
        if (model.value is None) == (model.values is None):
            message = "this record needs either `value` or `values` (a list), but not both"
            self.report.error(self.report.at(*here), message)
            return None
        rdatas: dict[str, bytes] = {}
        for where, value in _values(here, model):
            if isinstance(value, InvalidValue):
                continue
            try:
                text = presentation(type_text(rrtype), value, apex)
                rdata = self.parse_rdata(rrtype, text, ROOT if apex is None else apex)
            except ValueError as error:
                self.report.error(self.report.at(*where), str(error))
                continue
            key = same_key(type_text(rrtype), text)
            if key in rdatas or rdata in rdatas.values():
                self.report.error(self.report.at(*where), "this value appears twice: remove one")
            rdatas[key] = rdata
        if model.values == []:
            self.report.error(
                self.report.at(*here, "values"), "the list is empty: add at least one value"
            )
        ttl = ttl_seconds if model.ttl is None else model.ttl
        return RRset(rrtype, ttl, tuple(rdatas.values())) if rdatas else None


def _values(
    here: tuple[str | int, ...], model: RecordModel
) -> Iterator[tuple[tuple[str | int, ...], Tree]]:
    if isinstance(model.values, list):
        for index, value in enumerate(model.values):
            yield (*here, "values", index), value
    else:
        key = "value" if model.values is None else "values"
        yield (*here, key), getattr(model, key)


def _owner(key: str, apex: Apex) -> Prefix:
    if apex is not None:
        return prefix(from_key(key, apex), apex)
    if key.endswith("."):
        raise ValueError("in a profile, keys are relative to each domain: remove the final dot")
    return prefix(from_key(key, ROOT), ROOT)


def _record_type(text: str, owner: Prefix) -> int:
    if text.upper() in SPECIAL_TYPES or "/" in text:
        raise ValueError(f"{text} is a provider-specific record, not a DNS type: use A and AAAA")
    rrtype = type_number(text)
    if rrtype == SOA:
        raise ValueError("the SOA record is generated from the key `soa`: remove this record")
    if rrtype == NS and not owner:
        raise ValueError(
            "the apex NS records are generated from the key `nameservers`: remove this record"
        )
    if rrtype in META_TYPES:
        raise ValueError(f"{text} is a query or meta type, not a record type")
    refuse_signing(rrtype)
    return rrtype


def refuse_signing(rrtype: int) -> None:
    """Raise ValueError for a record type that only DNSSEC signing may generate."""
    if rrtype in SIGNING_TYPES:
        raise ValueError(
            f"{type_text(rrtype)} is generated by DNSSEC signing: remove this record,"
            " and set dnssec: true"
        )
