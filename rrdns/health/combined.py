"""The slow checks (transaction, agent, command), and the combined verdict of all checks.

A target is down while any of its checks is down, and only that check brings it back. Times are
arguments, in seconds of one monotonic clock.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Final, NamedTuple

from rrdns.health.slowdown import next_slowdown, slowed_seconds
from rrdns.health.state import CheckState, TargetState, lapse_seconds, new_state, with_fast_verdict
from rrdns.health.transaction import PHASES
from rrdns.model.targets import (
    Caution,
    Check,
    CheckKind,
    Outcome,
    ProbeResult,
    ProbeSettings,
    Reason,
    Target,
    TargetKey,
    Verdict,
)

# A failed transaction is retried after this time, so a filter that restarts faster stays in
# rotation.
_CONFIRM_SECONDS: Final = 2.0
# These kinds of failure take a node down without a second probe, because no network glitch can
# cause them. An agent confirms its own findings, a stalled transaction has already lasted for a
# whole timeout, and an accepted spam or virus sample proves that the filter failed.
_CONFIRMED_REASONS: Final = frozenset(
    {Reason.AGENT_DOWN, Reason.AGENT_DRAIN, Reason.STALLS, Reason.UNFILTERED}
)
_FAST_STEPS: Final = {
    Check.NONE: (),
    Check.TCP: ("tcp",),
    Check.BANNER: ("tcp", "banner"),
    Check.EHLO: ("tcp", "banner", "ehlo"),
    Check.STARTTLS: ("tcp", "banner", "ehlo", "starttls"),
    Check.RCPT: ("tcp", "banner", "ehlo", "mail", "rcpt"),
}
_UNCHECKED: Final = CheckState()


class Failure(NamedTuple):
    """A check that is down. `result` is None if the state was restored from disk (fast check)."""

    check: CheckKind
    result: ProbeResult | None


class CheckWarning(NamedTuple):
    """A health check problem that does not remove the target from DNS."""

    check: CheckKind
    caution: Caution
    text: str


def configured(state: TargetState, settings: ProbeSettings, now: float) -> TargetState:
    """Adapt a target's state to new settings: add or drop slow checks, drop unused samples."""
    slow = {kind: state.slow.get(kind, _UNCHECKED) for kind in settings.slow_checks}
    samples = settings.transaction.samples if settings.transaction else ()
    fast = Verdict.UP if settings.check is Check.NONE else state.fast_verdict
    state = replace(state, slow=slow, refused_samples=state.refused_samples.intersection(samples))
    return with_fast_verdict(state, fast, now)


def inherited(
    states: Mapping[TargetKey, TargetState],
    targets: Iterable[Target],
    now: float,
    *,
    added_by_reload: bool,
) -> dict[TargetKey, TargetState]:
    """Return initial states for new targets that replace a target with the same address.

    Changing the port or the check changes a target's key. The new target inherits a verdict of down
    and the refused samples, so that a dead node does not return to DNS after a reload.
    """
    wanted = {target.key: target for target in targets}
    replaced = {
        key.address: state
        for key, state in sorted(states.items(), key=lambda item: item[1].verdict is Verdict.DOWN)
        if key not in wanted
    }
    heirs = {}
    for key, target in wanted.items():
        if key in states or (old := replaced.get(key.address)) is None:
            continue
        state = replace(new_state(now, added_by_reload), refused_samples=old.refused_samples)
        if old.verdict is Verdict.DOWN:
            state = replace(old, successes=0, fits={}, renewed_at=now)
        if target.settings.check is Check.NONE:
            state = replace(state, last=None, last_at=None, renewed_at=None, failures=0)
        heirs[key] = configured(state, target.settings, now)
    return heirs


def step_slow(
    state: TargetState, kind: CheckKind, outcome: Outcome, now: float, settings: ProbeSettings
) -> TargetState:
    """Return the state after one more outcome of a transaction, agent or command check."""
    before, result = state.slow[kind], outcome.result
    check = replace(
        _counted(before, result, *_thresholds(kind, settings)),
        last=result,
        last_at=now,
        caution=outcome.caution,
        caution_text=outcome.caution_text,
        slowdown=next_slowdown(before.slowdown, result, now, settings.slow_checks[kind]),
    )
    refused = state.refused_samples.union(result.refused)
    state = replace(state, slow={**state.slow, kind: check}, refused_samples=refused)
    return with_fast_verdict(state, state.fast_verdict, now)


def _thresholds(kind: CheckKind, settings: ProbeSettings) -> tuple[int, int]:
    """Return how many failures in a row take a check down, and how many successes bring it up."""
    if kind is CheckKind.AGENT:
        return 1, 1
    if kind is CheckKind.TRANSACTION:
        # postscreen's deep protocol tests defer a client once, whenever its pass has expired.
        return max(2, settings.fall), min(2, settings.rise)
    return settings.fall, settings.rise


def _counted(check: CheckState, result: ProbeResult, fall: int, rise: int) -> CheckState:
    is_down = check.verdict is Verdict.DOWN
    if result.reason.is_failure:
        count = check.failures + 1
        if is_down or count >= fall or _is_confirmed(result):
            return CheckState(Verdict.DOWN, failures=count, failure=result)
        return CheckState(check.verdict, failures=count)
    if result.ok:
        count = check.successes + 1
        if is_down and count < rise:
            return CheckState(Verdict.DOWN, successes=count, failure=check.failure)
        return CheckState(Verdict.UP, successes=count)
    if check.failure is not None and not _disproves(result, check.failure):
        return CheckState(Verdict.DOWN, failure=check.failure)
    return _UNCHECKED


def _is_confirmed(result: ProbeResult) -> bool:
    """Return whether a failure takes the node down without a second probe to confirm it.

    A refusal of mail qualifies if the reply took longer than the wait for a second probe would.
    """
    if result.reason is Reason.REFUSES_MAIL:
        return result.seconds.get(result.phase or "", 0.0) > _CONFIRM_SECONDS
    return result.reason in _CONFIRMED_REASONS


def _disproves(result: ProbeResult, failure: ProbeResult) -> bool:
    """Return whether an inconclusive `result` shows that an earlier `failure` is over.

    It does if the node now gives a policy reply (greylisting or 5xx) at the SMTP step that failed,
    or at a later one.
    """
    is_policy = result.reason is Reason.GREYLISTED or (result.code or 0) >= 500
    if not is_policy or failure.reason is Reason.UNFILTERED or result.phase not in PHASES:
        return False
    return failure.phase not in PHASES[PHASES.index(result.phase) + 1 :]


def next_slow_seconds(state: TargetState, kind: CheckKind, settings: ProbeSettings) -> float:
    """Return the time from the start of a slow check's probe to the start of the next one."""
    check = state.slow[kind]
    interval = slowed_seconds(settings.slow_checks[kind], check.slowdown)
    if not (check.successes if check.verdict is Verdict.DOWN else check.failures):
        return interval
    if kind is CheckKind.TRANSACTION and check.verdict is state.verdict is Verdict.UP:
        return min(interval, _CONFIRM_SECONDS)
    return min(interval, settings.fast_interval_seconds)


def noticing_seconds(settings: ProbeSettings) -> float:
    """Return the maximum time between two servers detecting the same state change."""
    seconds = [0.0 if settings.check is Check.NONE else lapse_seconds(settings)]
    for check in (settings.transaction, settings.agent, settings.command):
        if check is not None:
            interval = check.interval_seconds or settings.interval_seconds
            seconds.append(interval + settings.fall * check.timeout_seconds)
    return max(seconds)


def failures(state: TargetState) -> list[Failure]:
    """Return every check that is down, the fast one first."""
    down = [Failure(kind, check.failure) for kind, check in state.slow.items() if check.failure]
    if state.fast_verdict is Verdict.DOWN:
        down.insert(0, Failure(CheckKind.FAST, state.last))
    return down


def failure(state: TargetState) -> Failure | None:
    """Return the failed check that makes a target count as down; None if it is not down."""
    return next(iter(failures(state)), None)


def passed(state: TargetState) -> list[CheckKind]:
    """Return the checks that a target has passed."""
    kinds = [kind for kind, check in state.slow.items() if check.verdict is Verdict.UP]
    if state.fast_verdict is Verdict.UP and state.last_at is not None:
        kinds.insert(0, CheckKind.FAST)
    return kinds


def tested(state: TargetState, settings: ProbeSettings) -> list[str]:
    """Return the SMTP steps, samples and further checks that a target has passed."""
    if state.fast_verdict is Verdict.DOWN:
        return []
    steps: list[str] = []
    for kind in passed(state):
        if kind is CheckKind.FAST:
            steps += _FAST_STEPS[settings.check]
        elif kind is CheckKind.TRANSACTION:
            last = state.slow[kind].last or ProbeResult(Reason.OK)
            steps += (*_FAST_STEPS[Check.EHLO], "mail")
            if settings.transaction and settings.transaction.recipient:
                steps.append("rcpt")
            steps += map(str, last.refused)
        else:
            steps.append(str(kind))
    return list(dict.fromkeys(steps))


def cautions(state: TargetState) -> list[CheckWarning]:
    """Return the warnings of a target's checks; none while the fast check is down."""
    if state.fast_verdict is Verdict.DOWN:
        return []
    warnings = []
    if state.slowdown is not None:
        warnings.append(CheckWarning(CheckKind.FAST, Caution.RATE_LIMITED, state.slowdown.reply))
    for kind, check in state.slow.items():
        if check.slowdown is not None:
            warnings.append(CheckWarning(kind, Caution.RATE_LIMITED, check.slowdown.reply))
        if check.caution is not None:
            warnings.append(CheckWarning(kind, check.caution, check.caution_text))
    return warnings
