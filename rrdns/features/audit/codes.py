"""The codes and severities of audit findings, and helpers that format records for them."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum

from rrdns.features.audit.expected import Exchange
from rrdns.model.errors import Severity
from rrdns.model.names import Name, to_bare_text


class Code(StrEnum):
    """The kinds of findings, most severe first: errors, warnings, then information."""

    MX_NONE_OF_OURS = "mx-none-of-ours"
    MX_FOREIGN = "mx-foreign"
    MX_UNRESOLVED = "mx-unresolved"
    MX_ALIAS = "mx-alias"
    NO_MX = "no-mx"
    GONE = "gone"
    UNANSWERED = "unanswered"
    DS_FOREIGN = "ds-foreign"
    MTA_STS = "mta-sts"
    MX_PARTIAL = "mx-partial"
    MX_ORDER = "mx-order"
    MX_NULL = "mx-null"
    NS_FOREIGN = "ns-foreign"
    NS_MISSING = "ns-missing"
    SPF_BROKEN = "spf-broken"
    SPF = "spf"
    MTA_STS_UNREADABLE = "mta-sts-unreadable"
    DS_MISSING = "ds-missing"
    TTL = "ttl"
    BYPASS = "bypass"

    @property
    def severity(self) -> Severity:
        """The default severity of findings with this code."""
        if RANKS[self] < RANKS[Code.MX_PARTIAL]:
            return Severity.ERROR
        return Severity.WARNING if RANKS[self] < RANKS[Code.DS_MISSING] else Severity.INFO


RANKS: Mapping[str, int] = {code: rank for rank, code in enumerate(Code)}


@dataclass(frozen=True, slots=True)
class Finding:
    """One problem of a domain.

    - `text`: the explanation for the customer.
    - `seen`: the observed DNS data.
    - `is_harmless_yet`: report the finding as a warning, although its code is an error.
    """

    code: Code
    text: str
    seen: str
    is_harmless_yet: bool = False

    @property
    def severity(self) -> Severity:
        """The severity of the code, or a warning if `is_harmless_yet`."""
        return Severity.WARNING if self.is_harmless_yet else self.code.severity


def shown(name: Name) -> str:
    """Format a name without its trailing dot."""
    return to_bare_text(name) or "."


def listed(exchanges: Iterable[Exchange]) -> str:
    """Format MX records as a comma-separated list, sorted by preference."""
    return ", ".join(f"{preference} {shown(name)}" for preference, name in sorted(exchanges))


def names(found: Iterable[Name]) -> str:
    """Format names as a sorted, comma-separated list."""
    return ", ".join(sorted(map(shown, found)))
