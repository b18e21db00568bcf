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
    """A domain's SPF policy (RFC 7208).

    - `text`: all of the domain's SPF records, joined.
    - `names`: the domains that it includes or redirects to with a pass result. An empty name stands
      for targets that are unknown, because they use macros or did not resolve.
    - `lookups`: the number of DNS lookups that a receiver needs.
    - `mistake`: why receivers reject the record or an included one.
    - `passes_all`: the term, if any, that lets anyone send.
    - `allows_ours`: the record passes all addresses of `audit.spf_include` without including it.
    - `blocks_ours`: a term before our include that keeps some of its addresses from passing.
    """

    text: str
    names: frozenset[Name]
    lookups: int = 0
    mistake: str = ""
    passes_all: str = ""
    allows_ours: bool = False
    blocks_ours: str = ""


@dataclass(frozen=True, slots=True)
class StsPolicy:
    """An MTA-STS policy (RFC 8461): its mode, and its patterns for MX names in lowercase."""

    mode: str
    patterns: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class StsFailure:
    """Why a domain's MTA-STS policy could not be read."""

    reason: str


@dataclass(frozen=True, slots=True)
class Observed:
    """The public DNS data of one domain.

    - `failure`: the reason, if the outcome is FAILED.
    - `bogus`: DNSSEC validation fails, so the records were read with validation turned off.
    - `has_address`: the domain itself has an address. This matters only if it has no MX record.
    - `aliases`: maps an MX host to the end of its CNAME chain. An MX host with one of our addresses
      maps to our host, and one that does not exist maps to the root.
    - `delegation`: the NS names in the parent zone; empty if the domain is not a zone.
    - `ds`, `dnskeys`: the RDATA of the parent's DS records and of the domain's DNSKEY records.
      `dnskeys` is None if their lookup failed.
    - `unresolved`: our hosts that the MX records name but that do not resolve, each with the
      reason.
    - `unresolved_nameservers`: our NS names that the delegation lacks and that do not resolve.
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
    dnskeys: tuple[bytes, ...] | None = ()
    spf: SpfRecord | None = None
    sts: StsPolicy | StsFailure | None = None
    unresolved: Mapping[Name, str] = field(default_factory=dict)
    unresolved_nameservers: tuple[Name, ...] = ()
