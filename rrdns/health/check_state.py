"""The state of one check, whatever its kind: it has passed, has failed, or cannot tell.

From UNKNOWN, one success makes a check UP. `fall` failures in a row take it DOWN, and `rise`
successes in a row bring it back. The differences between the kinds are the rows of `rules`.

Pure functions over a frozen value. Times are arguments, in seconds of one monotonic clock.
"""

from dataclasses import dataclass, replace
from typing import Final, NamedTuple

from rrdns.health.slowdown import Slowdown, next_slowdown, slowed_seconds
from rrdns.model.targets import (
    TRANSACTION_PHASES,
    Check,
    CheckKind,
    ProbeResult,
    ProbeSettings,
    Reason,
    Spellings,
    Verdict,
)

# A failed transaction is confirmed after this time, so a filter that restarts faster stays in
# rotation.
_CONFIRM_SECONDS: Final = 2.0
# A transaction that keeps a node out is repeated within this time, so that a short fault is over
# before its alert is sent.
_RETRY_SECONDS: Final = 10.0
# These kinds of failure take a node down without a second probe, because no network glitch can
# cause them. A stalled transaction has already lasted for a whole timeout, and an accepted spam or
# virus sample proves that the filter failed.
_CONFIRMED_REASONS: Final = frozenset({Reason.STALLS, Reason.UNFILTERED})
# The most replies that a probe waits for after the greeting, counting the fallback to HELO and the
# TLS handshake. Must match `smtp/steps.py`, which is in the same layer and cannot be imported.
_REPLIES: Final = {Check.EHLO: 2, Check.STARTTLS: 5, Check.RCPT: 4}
_INTERVALS_BEFORE_EXPIRY: Final = 3


class Rules(NamedTuple):
    """How the results of one kind of check count, and when it runs.

    - `fall_seconds` and `rise_seconds` are the intervals while a failure or a recovery is being
      confirmed, and `retry_seconds` is the interval while the check keeps the target out of DNS.
    - `keeps_verdict`: a result that cannot tell leaves the verdict in place until it expires.
    """

    interval_seconds: float
    fall: int
    rise: int
    fall_seconds: float
    rise_seconds: float
    retry_seconds: float
    keeps_verdict: bool = False


def rules(kind: CheckKind, settings: ProbeSettings) -> Rules:
    """Return the rules of one of a target's checks."""
    interval, fall, rise = settings.intervals[kind], settings.fall, settings.rise
    soon = min(interval, settings.fast_interval_seconds)
    match kind:
        case CheckKind.FAST:
            fast = settings.fast_interval_seconds
            return Rules(interval, fall, rise, fast, fast, interval, keeps_verdict=True)
        case CheckKind.TRANSACTION:
            # postscreen's deep protocol tests defer a client once, whenever its pass has expired.
            confirm, retry = min(interval, _CONFIRM_SECONDS), min(interval, _RETRY_SECONDS)
            return Rules(interval, max(2, fall), min(2, rise), confirm, soon, retry)
        case CheckKind.AGENT:
            # An agent confirms its own findings.
            return Rules(interval, 1, 1, soon, soon, interval)
        case _:
            return Rules(interval, fall, rise, soon, soon, interval)


@dataclass(frozen=True)
class CheckState:
    """The state of one check of a target, or of its certificate for one host.

    - `successes` and `failures` count consecutive results. One of them is always 0.
    - `failure` is the result that holds the check down. It is None for any other verdict, and may
      be None after a restart. Another kind of failure does not replace that of a dead filter.
      `failed_at` is its time.
    - `last` is the latest result, even if it could not tell. `last_at` is its time.
    - `renewed_at` is the time of the latest success or failure; None after the verdict has expired.
    - `spellings` is None until a check with a configured sender or recipient has run.
    """

    verdict: Verdict = Verdict.UNKNOWN
    successes: int = 0
    failures: int = 0
    failure: ProbeResult | None = None
    last: ProbeResult | None = None
    last_at: float | None = None
    renewed_at: float | None = None
    slowdown: Slowdown | None = None
    failed_at: float | None = None
    spellings: Spellings | None = None

    @property
    def is_confirming(self) -> bool:
        """Whether the latest results contradict the verdict, or fail before there is one."""
        return bool(self.successes if self.verdict is Verdict.DOWN else self.failures)

    @property
    def has_passed(self) -> bool:
        """Whether the check is up by a result of this process that could tell."""
        return self.verdict is Verdict.UP and self.last is not None and not self.last.cannot_tell

    @property
    def is_passing(self) -> bool:
        """Whether the check `has_passed`, and is not confirming a failure."""
        return self.has_passed and not self.failures

    @property
    def is_local(self) -> bool:
        """Whether this machine could not send the latest probe."""
        return self.last is not None and self.last.reason is Reason.LOCAL

    @property
    def is_awaited(self) -> bool:
        """Whether the check has not reached the node yet, or is confirming its first failure."""
        is_open = self.last is None or self.is_local or (self.is_confirming and not self.slowdown)
        return self.verdict is Verdict.UNKNOWN and is_open


UNCHECKED: Final = CheckState()


def after_result(check: CheckState, result: ProbeResult, now: float, rules: Rules) -> CheckState:
    """Return the state of a check after one more result.

    A result that cannot tell never takes a check down, and ends a failure only by disproving it. A
    rate limit says nothing about the node, so the results on either side of it are consecutive.
    """
    slowdown = next_slowdown(check.slowdown, result, now, rules.interval_seconds)
    spellings = result.spellings or check.spellings
    has_passed = result.counts_as_pass
    if has_passed or result.reason.is_failure:
        fall = 1 if _is_confirmed(result) else rules.fall
        check = counted(check, has_passed=has_passed, fall=fall, rise=rules.rise)
        if check.verdict is not Verdict.DOWN:
            check = replace(check, failure=None, renewed_at=now)
        elif has_passed:
            check = replace(check, renewed_at=now)
        elif _is_unfiltered(result) or not _is_unfiltered(check.failure):
            failed_at = result.started_at if result.is_repeated else now
            check = replace(check, failure=result, failed_at=failed_at, renewed_at=now)
    elif check.failure is not None and _disproves(result, check.failure):
        check = UNCHECKED
    elif not rules.keeps_verdict:
        if check.verdict is Verdict.UP:
            check = replace(check, verdict=Verdict.UNKNOWN)
        if result.reason is not Reason.RATE_LIMITED:
            check = replace(check, successes=0, failures=0)
    return replace(check, last=result, last_at=now, slowdown=slowdown, spellings=spellings)


def counted(check: CheckState, *, has_passed: bool, fall: int, rise: int) -> CheckState:
    """Return the state with the counters and the verdict after one more success or failure."""
    if not has_passed:
        verdict = Verdict.DOWN if check.failures + 1 >= fall else check.verdict
        return replace(check, verdict=verdict, successes=0, failures=check.failures + 1)
    stays_down = check.verdict is Verdict.DOWN and check.successes + 1 < rise
    verdict = Verdict.DOWN if stays_down else Verdict.UP
    return replace(check, verdict=verdict, successes=check.successes + 1, failures=0)


def _is_confirmed(result: ProbeResult) -> bool:
    """Return whether a failure takes the node down without a second probe to confirm it.

    A refusal of mail qualifies if the reply took longer than the wait for a second probe would.
    """
    if result.reason is Reason.REFUSES_MAIL:
        return result.seconds.get(result.phase or "", 0.0) > _CONFIRM_SECONDS
    return result.reason in _CONFIRMED_REASONS


def _is_unfiltered(result: ProbeResult | None) -> bool:
    return result is not None and result.reason is Reason.UNFILTERED


def _disproves(result: ProbeResult, failure: ProbeResult) -> bool:
    """Return whether an inconclusive `result` shows that an earlier `failure` is over.

    A harmless failure lasts only while transactions show it. A rejection lasts until one reaches
    the same SMTP step again, or never will, because the node refuses the null sender. A dead filter
    lasts until the check passes. A rate limit shows only that the node accepts connections again,
    and a stall that other nodes share shows nothing.
    """
    if result.reason is Reason.RATE_LIMITED:
        return failure.phase == "connect"
    phases = TRANSACTION_PHASES
    if result.phase not in phases or result.is_slow or _is_unfiltered(failure):
        return False
    is_short = failure.phase in phases[phases.index(result.phase) + 1 :]
    return not (failure.is_rejection and is_short and (result.code or 0) < 500)


def pace_seconds(check: CheckState, rules: Rules, *, must_pass: bool) -> float:
    """Return the time from the start of a check's probe to the start of the next, before jitter.

    `must_pass` means that the target stays out of DNS until the check passes.
    """
    if check.last is not None and check.last.reason is Reason.RATE_LIMITED:
        return slowed_seconds(rules.interval_seconds, check.slowdown)
    if check.is_confirming and check.successes < rules.rise:
        return rules.fall_seconds if check.verdict is Verdict.UP else rules.rise_seconds
    is_out = must_pass or check.verdict is Verdict.DOWN
    return slowed_seconds(rules.retry_seconds if is_out else rules.interval_seconds, check.slowdown)


def valid_seconds(settings: ProbeSettings) -> float:
    """Return how long the fast check's verdict lasts without a result: timeouts + 3 intervals."""
    seconds = settings.connect_timeout_seconds
    seconds += _INTERVALS_BEFORE_EXPIRY * settings.interval_seconds
    if settings.check is not Check.TCP:
        seconds += settings.banner_timeout_seconds
    return seconds + _REPLIES.get(settings.check, 0) * settings.command_timeout_seconds


def noticing_seconds(settings: ProbeSettings) -> float:
    """Return the maximum time between two servers detecting the same state change."""
    seconds = [0.0 if settings.check is Check.NONE else valid_seconds(settings)]
    for check in (settings.transaction, settings.agent, settings.command):
        if check is not None:
            interval = check.interval_seconds or settings.interval_seconds
            seconds.append(interval + settings.fall * check.timeout_seconds)
    return max(seconds)
