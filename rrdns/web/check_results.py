"""A target's health check results as JSON and metrics: failures, passes and warnings."""

from collections.abc import Iterator
from typing import Any

from rrdns.health.combined import cautions, failure, failures, tested
from rrdns.health.state import TargetState, new_state
from rrdns.model.targets import Check, CheckKind, ProbeResult, Target, TlsSession, Verdict
from rrdns.web.metric_family import TARGET, Family, Rows, Scrape
from rrdns.web.view import TargetUse, View


def check_entries(view: View, target: Target) -> dict[str, Any]:
    """Return the keys of a node's status entry that describe its checks."""
    state = view.states.get(target.key) or new_state(view.monotonic_now)
    last = _result(view, CheckKind.FAST, state.last, state.last_at)
    checks = {}
    if target.settings.check is not Check.NONE:
        checks[str(CheckKind.FAST)] = {"state": str(state.fast_verdict), "last": last}
    for kind, check in state.slow.items():
        result = _result(view, kind, check.last, check.last_at)
        checks[str(kind)] = {"state": str(check.verdict), "last": result}
    if (cause := failure(state)) and cause.check is not CheckKind.FAST:
        last = _result(view, cause.check, cause.result, state.slow[cause.check].last_at)
    return {
        "last": last,
        "checks": checks,
        "failed": [str(each.check) for each in failures(state)],
        "tested": tested(state, target.settings),
        "refused_samples": sorted(map(str, state.refused_samples)),
        "warnings": [
            {"check": str(kind), "warning": str(caution), "text": text}
            for kind, caution, text in cautions(state)
        ],
    }


def _result(
    view: View, kind: CheckKind, result: ProbeResult | None, at: float | None
) -> dict[str, Any] | None:
    if result is None or at is None:
        return None
    return {
        "check": str(kind),
        "result": str(result.reason),
        "phase": result.phase,
        "code": result.code,
        "text": result.text,
        "at": view.unix(at),
        "seconds": dict(result.seconds),
        "tls": _tls(result.tls),
    }


def _tls(session: TlsSession | None) -> dict[str, Any] | None:
    if session is None:
        return None
    return {
        "version": session.version,
        "cipher": session.cipher,
        "names": list(session.names),
        "earliest_expiry": session.earliest_expiry,
    }


def _states(scrape: Scrape) -> Iterator[tuple[TargetUse, TargetState]]:
    for use in scrape.uses:
        if (state := scrape.view.states.get(use.target.key)) is not None:
            yield use, state


def _check_success(scrape: Scrape) -> Rows:
    for use, state in _states(scrape):
        for kind, check in state.slow.items():
            if check.verdict is not Verdict.UNKNOWN:
                yield (*use.labels, str(kind)), check.verdict is Verdict.UP


def _check_failed(scrape: Scrape) -> Rows:
    for use, state in _states(scrape):
        if state.verdict is Verdict.DOWN:
            for kind, result in failures(state):
                # A down address may have no failure as its last result: its regular (fast) check
                # may have passed once without recovering yet, or may not have run since a restart.
                reason = result.reason if result and result.reason.is_failure else "unknown"
                yield (*use.labels, str(kind), str(reason)), 1


def _check_warning(scrape: Scrape) -> Rows:
    for use, state in _states(scrape):
        for kind, caution, _ in cautions(state):
            yield (*use.labels, str(kind), str(caution)), 1


CHECK_FAMILIES = (
    Family("rrdns_check_success", "gauge",
           "Whether the transaction, agent or command check is up; absent while it is unknown.",
           (*TARGET, "check"), _check_success),
    Family("rrdns_check_failed", "gauge", "1 while an address is down because this check fails.",
           (*TARGET, "check", "reason"), _check_failed),
    Family("rrdns_check_warning", "gauge",
           "1 while a check has a problem that does not remove the address from DNS.",
           (*TARGET, "check", "warning"), _check_warning),
)  # fmt: skip
