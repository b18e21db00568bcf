"""Logs the changes of a target's state."""

import json
import logging

from rrdns.health.events import change_events
from rrdns.health.state import TargetState
from rrdns.health.watched import WatchedTarget
from rrdns.model.targets import CheckKind, ProbeResult, Verdict

logger = logging.getLogger("rrdns.health")


def log_changes(target: str, before: TargetState, after: TargetState) -> None:
    """Log what has changed between two assessments; `target` is its text for the log."""
    for is_warning, text in change_events(target, before, after):
        logger.log(logging.WARNING if is_warning else logging.INFO, "%s", text)


def log_warnings(watched: WatchedTarget) -> None:
    """Log each health check warning of a target that has just appeared or cleared."""
    if watched.state.fast.verdict is Verdict.DOWN:
        return
    texts = {(kind, caution): text for kind, (caution, text) in watched.state.warnings}
    for kind, caution in texts.keys() - watched.warned:
        words = f"kind={kind} warning={caution} text={json.dumps(texts[kind, caution])}"
        logger.warning("event=check_warning %s %s", watched.words, words)
    for kind, caution in watched.warned - texts.keys():
        logger.info("event=check_warning_over %s kind=%s warning=%s", watched.words, kind, caution)
    watched.warned = set(texts)


def log_spelling_pause(
    watched: WatchedTarget, kind: CheckKind, result: ProbeResult, now: float
) -> None:
    """Log that a result, which the target's state lacks so far, pauses the fresh spellings."""
    old, new = watched.state.checks[kind].spellings, result.spellings
    if new and new.pause_cause and (old is None or new.paused_until != old.paused_until):
        words = f"kind={kind} cause={new.pause_cause} seconds={new.paused_until - now:.0f}"
        logger.info("event=spellings_paused %s %s", watched.words, words)


def log_tlsa(watched: WatchedTarget, result: ProbeResult) -> None:
    """Log when a certificate starts or stops matching TLSA; `dane: warn` changes no state."""
    hosts = tuple(host for host, matching in result.tlsa if not matching)
    if hosts != watched.tlsa_mismatches:
        watched.tlsa_mismatches = hosts
        if hosts:
            logger.warning("event=tlsa_mismatch %s hosts=%s", watched.words, ",".join(hosts))
        else:
            logger.info("event=tlsa_match %s", watched.words)
