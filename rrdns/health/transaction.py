"""Judges a transaction check: the node refuses mail, stalls, or does not filter."""

from collections.abc import Collection
from dataclasses import replace
from typing import Final

from rrdns.model.targets import (
    TRANSACTION_PHASES,
    Caution,
    Check,
    CheckWarning,
    ProbeResult,
    Reason,
    Sample,
    TransactionSettings,
)

# These kinds of fast check stop before EHLO, so they miss some failures that occur before MAIL
# FROM. With them, the transaction check counts such failures.
_SHALLOW_CHECKS: Final = frozenset({Check.NONE, Check.TCP, Check.BANNER})
# rspamd sends this reply text both for greylisting and when a scanner has failed.
_RSPAMD_SOFT_REJECT: Final = "4.7.1 Try again later"


def judge_transaction(
    result: ProbeResult,
    settings: TransactionSettings,
    fast_check: Check,
    refused_before: Collection[Sample],
) -> ProbeResult:
    """Return the outcome of a transaction; `refused_before` are the samples ever refused."""
    outcome = _judge_replies(result, settings, fast_check, refused_before)
    if not result.accepted or outcome.reason.is_failure:
        return outcome
    if missed := [sample for sample in result.accepted if sample in refused_before]:
        text = f"accepted the {_names(missed)} test message, which it refused before"
        if settings.removes_unfiltered:
            return replace(result, reason=Reason.UNFILTERED, phase="message", code=250, text=text)
        return replace(outcome, warning=CheckWarning(Caution.UNFILTERED, text))
    text = (
        f"has never refused the {_names(result.accepted)} test message, so the filter may not be"
        " working: check the filter and the test recipient"
    )
    return replace(outcome, warning=CheckWarning(Caution.NEVER_REFUSED, text))


def _judge_replies(
    result: ProbeResult,
    settings: TransactionSettings,
    fast_check: Check,
    refused_before: Collection[Sample],
) -> ProbeResult:
    if result.ok or result.reason is Reason.RATE_LIMITED:
        return result
    if result.reason is Reason.GREYLISTED or _may_be_greylisting(result, settings, refused_before):
        return replace(
            replace(result, reason=Reason.GREYLISTED),
            warning=CheckWarning(Caution.GREYLISTED, _text(result)),
        )
    if not _counts(result, settings, fast_check):
        inconclusive = replace(result, reason=Reason.INCONCLUSIVE)
        if settings.is_implicit:
            return inconclusive
        return replace(inconclusive, warning=CheckWarning(Caution.INCONCLUSIVE, _text(result)))
    if result.phase not in TRANSACTION_PHASES:
        return result
    reason = Reason.STALLS if result.reason is Reason.TIMEOUT else Reason.REFUSES_MAIL
    return replace(result, reason=reason)


def _counts(result: ProbeResult, settings: TransactionSettings, fast_check: Check) -> bool:
    """Return whether a transaction that did not complete is a failure of the node."""
    if settings.is_implicit:
        return result.reason is Reason.BUSY and result.phase in ("starttls", "mail")
    if result.reason is Reason.LOCAL:
        return False
    if result.phase not in TRANSACTION_PHASES:
        return result.reason is Reason.TLS or fast_check in _SHALLOW_CHECKS
    # A rejection is no failure if the check uses the default sender and recipient, because a node
    # may refuse the null sender by policy.
    return result.reason is not Reason.REJECTED or bool(settings.sender or settings.recipient)


def _may_be_greylisting(
    result: ProbeResult, settings: TransactionSettings, refused_before: Collection[Sample]
) -> bool:
    """Return whether rspamd's soft reject of a sample may be mere greylisting.

    rspamd sends the same reply when a scanner fails. That is assumed only for a sample that the
    node has refused before, which proves that it has a scanner for it.
    """
    if result.phase != "message" or result.text != _RSPAMD_SOFT_REJECT:
        return False
    deferred = settings.samples[len(result.refused) + len(result.accepted)]
    return deferred not in refused_before


def _text(result: ProbeResult) -> str:
    words = (result.reason, result.phase and f"in {result.phase}", result.code, result.text)
    return " ".join(str(word) for word in words if word)


def _names(samples: Collection[Sample]) -> str:
    return " and ".join(sample.upper() for sample in samples)
