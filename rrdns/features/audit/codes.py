"""The kinds of findings, how much each matters, and the words for records in their texts."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum

from rrdns.features.audit.expected import Exchange
from rrdns.model.errors import Severity
from rrdns.model.names import Name, to_text


class Code(StrEnum):
    """The kinds of findings, the worst first: errors, then warnings, then what is good to know."""

    MX_NONE_OF_OURS = "mx-none-of-ours"
    MX_FOREIGN = "mx-foreign"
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
    DS_MISSING = "ds-missing"
    TTL = "ttl"
    BYPASS = "bypass"

    @property
    def severity(self) -> Severity:
        """How much it matters to the customer's mail."""
        if RANKS[self] < RANKS[Code.MX_PARTIAL]:
            return Severity.ERROR
        return Severity.WARNING if RANKS[self] < RANKS[Code.DS_MISSING] else Severity.INFO


RANKS: Mapping[str, int] = {code: rank for rank, code in enumerate(Code)}


@dataclass(frozen=True, slots=True)
class Finding:
    """One thing that is wrong: `text` is for the customer, `seen` is what the DNS has.

    `is_harmless_yet`: it is only a warning, although its code stands for errors.
    """

    code: Code
    text: str
    seen: str
    is_harmless_yet: bool = False

    @property
    def severity(self) -> Severity:
        """How much it matters to the customer's mail."""
        return Severity.WARNING if self.is_harmless_yet else self.code.severity


def shown(name: Name) -> str:
    """Return a name as customers write it."""
    return to_text(name).removesuffix(".") or "."


def listed(exchanges: Iterable[Exchange]) -> str:
    """Return MX records, sorted by preference."""
    return ", ".join(f"{preference} {shown(name)}" for preference, name in sorted(exchanges))


def names(found: Iterable[Name]) -> str:
    """Return names, sorted."""
    return ", ".join(sorted(map(shown, found)))
