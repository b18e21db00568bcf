"""A server's vote on a target, and the changes that the peers of a cluster must learn at once."""

from rrdns.health.state import TargetState
from rrdns.model.targets import Reason, Verdict


def vote(state: TargetState) -> Verdict | None:
    """Return this server's vote on a target, or None to abstain.

    It abstains if the verdict is unknown or predates a restart, or if the last health check failed
    because of an error on this machine.
    """
    if state.verdict is Verdict.UNKNOWN:
        return None
    if state.last is not None:
        return None if state.last.reason is Reason.LOCAL else state.verdict
    # With `check: none`, only the slow checks have results.
    return state.verdict if any(check.last for check in state.slow.values()) else None


def is_doubted(state: TargetState) -> bool:
    """Return whether a target is still up but failing checks, so peers should check it too."""
    return state.verdict is Verdict.UP and state.failures > 0


def is_news(before: TargetState, after: TargetState) -> bool:
    """Return whether a state change must be published to the cluster immediately."""
    return (vote(before), is_doubted(before)) != (vote(after), is_doubted(after))
