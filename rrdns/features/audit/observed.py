"""The records of a domain in the public DNS, as plain values that `survey/` collects."""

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
    """What a domain has of SPF (RFC 7208); `text` has all of its records.

    `names` are those that the record includes or redirects to, by any way that lets mail pass. An
    empty one stands for those that are unknown, because the message fills them in, or nobody
    answers there. `lookups` is how often a receiver has to ask. `mistake` says why receivers refuse
    the record, also for a reason in an included one. `passes_all` is its term by which everybody
    may send.
    """

    text: str
    names: frozenset[Name]
    lookups: int = 0
    mistake: str = ""
    passes_all: str = ""


@dataclass(frozen=True, slots=True)
class StsPolicy:
    """An MTA-STS policy (RFC 8461): its mode, and its patterns for MX names in lowercase."""

    mode: str
    patterns: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Observed:
    """Everything that was seen of one domain.

    `failure` says why the outcome is FAILED. `bogus`: validating resolvers refuse the domain, and
    the records were read without validation. `has_address` matters where there is no MX record.
    `aliases` has the exchanges that are CNAMEs, each with the name at the end of its chain; those
    with an address of ours, each with the host that has it; and those that do not exist, with the
    root. `delegation` has the name servers that the parent zone names, none where the domain is no
    zone of its own. `ds` (from the parent) and `dnskeys` (from the domain) are RDATA in wire
    format.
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
