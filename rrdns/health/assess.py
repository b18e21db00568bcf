"""Derives a target's assessment from the states of its checks.

A target is down while any of its checks is down, and only that check brings it back.
"""

from collections.abc import Mapping
from typing import Final

from rrdns.health.check_state import UNCHECKED, CheckState
from rrdns.model.assessment import Assessment, Evidence, Failure
from rrdns.model.targets import CONTROL, CheckKind, ProbeResult, Reason, Sample, Verdict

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
# The part of the transaction check that disproves a failure in a phase; "mail" for earlier phases.
_SUBJECTS: Final[Mapping[str | None, str]] = {"rcpt": "rcpt", "data": CONTROL, "message": CONTROL}
_PARTS: Final = frozenset({"mail", "rcpt", CONTROL, *Sample})


def assess(checks: Checks, *, was_pending: bool, must_pass: bool) -> Assessment:
    """Return what the checks show; `state.py` adds load, flap damping and certificates.

    A pending target stays so until every check has a result or one has failed, and as long as one
    of them `must_pass`.
    """
    fast = checks.get(CheckKind.FAST, UNCHECKED)
    down = [check for check in checks.values() if check.verdict is Verdict.DOWN]
    results = [*_failed_results(check) for check in down]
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
    # The default check also passes without the postmaster, and then cannot judge that step.
    last = checks.get(CheckKind.TRANSACTION, UNCHECKED).last
    skips_rcpt = last is not None and last.ok and "rcpt" not in last.tested
    has_passed_all = is_certain and verdict is Verdict.UP and not skips_rcpt
    return Assessment(
        verdict,
        failures=frozenset(filter(None, map(_failure, results))),
        is_certain=is_certain,
        is_pending=is_pending,
        is_awaited=is_pending and is_awaited,
        is_unchecked=verdict is Verdict.UNKNOWN and fast.is_local,
        is_draining=any(result.reason is Reason.AGENT_DRAIN for result in results),
        evidence=Evidence() if has_passed_all or fast.is_local else _evidence(checks, fast),
    )


def _failed_results(check: CheckState) -> list[ProbeResult]:
    """Return the failure that holds a check down, and the latest one if that is another."""
    results = (check.failure, check.last if check.failures else None)
    return [result for result in results if result is not None and result.reason.is_failure]


def _evidence(checks: Checks, fast: CheckState) -> Evidence:
    passed: set[str] = set()
    failed: set[str] = set()
    for kind, check in checks.items():
        if kind is not CheckKind.TRANSACTION:
            if check.has_passed:
                passed.add(kind)
            elif check.verdict is Verdict.DOWN and (check.last or kind is not CheckKind.FAST):
                failed.add(kind)
        elif fast.verdict is Verdict.DOWN:
            # No transaction runs then, so its last result is out of date.
            continue
        elif check.verdict is Verdict.DOWN:
            failed.update(*map(_subjects, _failed_results(check)))
        elif check.verdict is Verdict.UP and check.last is not None:
            passed.update(_PARTS.intersection(check.last.tested))
    return Evidence(frozenset(map(str, passed)), frozenset(map(str, failed)))


def _subjects(failure: ProbeResult) -> tuple[str, ...]:
    if failure.reason is Reason.UNFILTERED:
        # Earlier releases did not save which samples the node accepted.
        return failure.missed or tuple(Sample)
    return (_SUBJECTS.get(failure.phase, "mail"),)


def _failure(result: ProbeResult) -> Failure | None:
    """Return what a failed result means for mail; None for an agent's drain, which is no fault."""
    if result.reason is Reason.AGENT_DRAIN:
        return None
    if result.phase == "connect":
        return Failure.UNREACHABLE
    by_reply = Failure.REJECTS if result.is_rejection else Failure.DEFERS
    return _FAILURES.get(result.reason, by_reply)
