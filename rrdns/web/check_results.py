"""A target's health check results as JSON and metrics: failures, passes and warnings."""

from collections.abc import Iterator
from typing import Any

from rrdns.health.state import TargetState
from rrdns.model.targets import CheckKind, ProbeResult, Target, TlsSession, Verdict
from rrdns.web.metric_family import TARGET, Family, Rows, Scrape
from rrdns.web.view import TargetUse, View, exceptions
from rrdns.web.words import result_text, warning_text


def check_entries(view: View, target: Target) -> dict[str, Any]:
    """Return the keys of a node's status entry that describe its checks."""
    state = view.state(target)
    checks = {
        str(kind): {
            "state": str(each.verdict),
            "last": _result(view, kind, each.last, each.last_at),
            # The failure keeps its own time while later results cannot tell.
            "failure": _result(view, kind, each.failure, each.renewed_at or each.last_at),
        }
        for kind, each in state.checks.items()
    }
    # The result that explains the state: the failure of the first failed check.
    kind = next(iter(state.failed), CheckKind.FAST)
    last = checks.get(kind, {}).get("last" if kind is CheckKind.FAST else "failure")
    return {
        "last": last,
        "checks": checks,
        "failed": list(map(str, state.failed)),
        "pending": list(map(str, state.awaited)) if state.assessment.is_pending else [],
        "tested": state.tested,
        "refused_samples": sorted(map(str, state.memory.refused)),
        "accepted_before": state.memory.accepted_before,
        "warnings": [
            {"check": str(kind), "warning": str(caution), "text": text}
            for kind, (caution, text) in state.warnings
        ],
    }


def result_sentence(kind: CheckKind, result: ProbeResult) -> str:
    """Return a check's result as a sentence; its warning, if it has one."""
    last = {"check": kind, "result": result.reason, "phase": result.phase}
    entry = {**last, "code": result.code, "text": result.text}
    if result.warning is None:
        return result_text(entry)
    return warning_text({"warning": result.warning.caution, "text": result.warning.text}, entry)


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
        for kind, check in state.checks.items():
            if kind is not CheckKind.FAST and check.verdict is not Verdict.UNKNOWN:
                yield (*use.labels, str(kind)), check.verdict is Verdict.UP


def _check_failed(scrape: Scrape) -> Rows:
    for use, state in _states(scrape):
        for kind, check in state.failed.items():
            # Earlier releases did not save the reason for a restart.
            reason = check.failure.reason if check.failure else "unknown"
            yield (*use.labels, str(kind), str(reason)), 1


def _check_warning(scrape: Scrape) -> Rows:
    for use, state in _states(scrape):
        for kind, (caution, _) in state.warnings:
            yield (*use.labels, str(kind), str(caution)), 1


def _node_full(scrape: Scrape) -> Rows:
    full = exceptions(scrape.view).full
    return ((use.labels, 1) for use in scrape.uses if use in full)


CHECK_FAMILIES = (
    Family("rrdns_check_success", "gauge",
           "Whether the transaction, agent or command check is up; absent while it is unknown.",
           (*TARGET, "check"), _check_success),
    Family("rrdns_check_failed", "gauge", "1 while an address is down because this check fails.",
           (*TARGET, "check", "reason"), _check_failed),
    Family("rrdns_check_warning", "gauge",
           "1 while a check has a problem that does not remove the address from DNS.",
           (*TARGET, "check", "warning"), _check_warning),
    Family("rrdns_node_full", "gauge",
           "1 while an address replies 421, but stays in DNS because the other nodes are busy too.",
           TARGET, _node_full),
)  # fmt: skip
