"""The records of a domain in the public DNS, as plain values that `queries.py` collects."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from rrdns.features.audit.expected import Exchange
from rrdns.model.names import Name


class Outcome(StrEnum):
    """The result of the query for MX records."""

    FOUND = "found"
    NO_DATA = "no MX"
    NO_NAME = "NXDOMAIN"
    FAILED = "failed"


@dataclass(frozen=True, slots=True)
class SpfRecord:
    """A domain's SPF policy (RFC 7208); `text` joins all of its SPF records.

    `names` are the domains that it includes or redirects to with a pass result. An empty name
    stands for targets that are unknown, because they use macros or did not resolve. `lookups` is
    the number of DNS lookups that a receiver needs. `mistake` says why receivers reject the record
    or an included one. `passes_all` is the term, if any, that lets anyone send.
    `allows_ours` means that all addresses of `audit.spf_include` pass, though it is not included.
    """

    text: str
    names: frozenset[Name]
    lookups: int = 0
    mistake: str = ""
    passes_all: str = ""
    allows_ours: bool = False


@dataclass(frozen=True, slots=True)
class StsPolicy:
    """An MTA-STS policy (RFC 8461): its mode, and its patterns for MX names in lowercase."""

    mode: str
    patterns: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Observed:
    """The public DNS data of one domain.

    `failure` says why the outcome is FAILED. `bogus` means that DNSSEC validation fails, so the
    records were read without it. `has_address` matters only if there is no MX record.

    `aliases` maps an MX host to the end of its CNAME chain, to our host if it has one of our
    addresses, or to the root if it does not exist. `delegation` has the NS names in the parent
    zone, and is empty if the domain is not a zone. `ds` (from the parent) and `dnskeys` (from the
    domain) are RDATA in wire format. `unresolved` maps each of our hosts that an MX record names
    and that has no address in the public DNS to the reason.
    """

    outcome: Outcome
    failure: str = ""
    bogus: bool = False
    mx: tuple[Exchange, ...] = ()
    mx_ttl_seconds: int = 0
    has_address: bool = True
    aliases: Mapping[Name, Name] = field(default_factory=dict)
    delegation: frozenset[Name] = frozenset()
    ds: tuple[bytes, ...] = ()
    dnskeys: tuple[bytes, ...] = ()
    spf: SpfRecord | None = None
    sts: StsPolicy | None = None
    unresolved: Mapping[Name, str] = field(default_factory=dict)
