"""Derives a target's assessment from the states of its checks.

A target is down while any of its checks is down, and only that check brings it back.
"""

from collections.abc import Mapping
from typing import Final

from rrdns.health.check_state import UNCHECKED, CheckState
from rrdns.model.assessment import Assessment, Failure
from rrdns.model.targets import CheckKind, ProbeResult, Reason, Verdict

Checks = Mapping[CheckKind, CheckState]

_FAILURES: Final = {
    Reason.UNREACHABLE: Failure.UNREACHABLE,
    Reason.TIMEOUT: Failure.STALLS,
    Reason.PROTOCOL: Failure.STALLS,
    Reason.STALLS: Failure.STALLS,
    Reason.UNFILTERED: Failure.UNFILTERED,
    Reason.AGENT_DOWN: Failure.KEEPS,
    Reason.COMMAND_FAILED: Failure.COMMAND,
}


def assess(checks: Checks, *, was_pending: bool, must_pass: bool) -> Assessment:
    """Return what the checks show; `state.py` adds load, flap damping and certificates.

    A pending target stays so until every check has a result or one has failed, and as long as one
    of them `must_pass`.
    """
    fast = checks.get(CheckKind.FAST, UNCHECKED)
    down = [check for check in checks.values() if check.verdict is Verdict.DOWN]
    results = [check.failure for check in down if check.failure is not None]
    is_awaited = not down and any(check.is_awaited for check in checks.values())
    is_pending = was_pending and (must_pass or is_awaited)
    if down:
        verdict = Verdict.DOWN
    elif is_pending or (CheckKind.FAST in checks and fast.verdict is Verdict.UNKNOWN):
        verdict = Verdict.UNKNOWN
    else:
        verdict = Verdict.UP
    if verdict is Verdict.DOWN:
        is_certain = not fast.is_local and any(check.last for check in checks.values())
    else:
        is_certain = bool(checks) and all(check.has_passed for check in checks.values())
    return Assessment(
        verdict,
        failures=frozenset(filter(None, map(_failure, results))),
        is_certain=is_certain,
        is_pending=is_pending,
        is_unchecked=verdict is Verdict.UNKNOWN and fast.is_local,
        is_draining=any(result.reason is Reason.AGENT_DRAIN for result in results),
    )


def _failure(result: ProbeResult) -> Failure | None:
    """Return what a failed result means for mail; None for an agent's drain, which is no fault."""
    if result.reason is Reason.AGENT_DRAIN:
        return None
    if result.phase == "connect":
        return Failure.UNREACHABLE
    by_reply = Failure.REJECTS if (result.code or 0) >= 500 else Failure.DEFERS
    return _FAILURES.get(result.reason, by_reply)
