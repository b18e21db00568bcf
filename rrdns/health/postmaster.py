"""Judges the default transaction check: MAIL FROM:<> and RCPT TO:<postmaster>, without a message.

It asks for the postmaster, because a proxy such as nginx answers everything before RCPT TO itself.
A working node may refuse that sender or that recipient by policy, so only a change counts.
"""

from dataclasses import replace
from typing import Final

from rrdns.health.check_state import CheckState
from rrdns.health.transaction import TO_MAIL, TO_RCPT, judge_reply
from rrdns.model.targets import (
    Caution,
    CheckWarning,
    Memory,
    ProbeResult,
    Reason,
    TransactionSettings,
)

# By default, fail2ban bans a client after five refusals within ten minutes. So a node that refuses
# the postmaster is asked at most four times in that time, over all its addresses.
_PAUSE_SECONDS: Final = 600.0
_PAUSE_SECONDS_PER_ADDRESS: Final = 300.0
# A node with a single address gets this many tries an hour without the pause.
_QUICK_TRIES: Final = 3
_HOUR_SECONDS: Final = 3600.0


def asks_for_postmaster(memory: Memory, check: CheckState, now: float) -> bool:
    """Return whether the check goes on to RCPT TO:<postmaster> this time.

    A pause does not delay the confirmation of a failure, nor the return from another failure.
    """
    has_other_failure = check.failure is not None and not check.failure.is_rejection
    is_urgent = memory.postmaster and (check.failures == 1 or has_other_failure)
    return is_urgent or now >= memory.postmaster_paused_until


def judge_sender(
    reply: ProbeResult, settings: TransactionSettings, memory: Memory, check: CheckState
) -> ProbeResult:
    """Return the result of a check that ended before RCPT TO, whose last reply stands."""
    if reply.ok:
        standing = check.last if check.failures else check.failure
        if standing is not None and standing.is_rejection:
            return replace(standing, memory=None)
        warning = memory.postmaster_warning
        by_memory = warning is not None and warning.caution is Caution.CONTROL_REJECTED
        return replace(reply, tested=TO_MAIL, warning=warning, by_memory=by_memory)
    result = judge_reply(reply, settings)
    if reply.reason is Reason.REJECTED and reply.phase == "mail" and memory.null_sender:
        # A node that bounces all mail looks like one that has begun to refuse the null sender.
        text = (
            f"MAIL FROM:<> used to be accepted, and now gets {reply.code} {reply.text}; make sure"
            " that real mail arrives"
        )
        return replace(result, warning=CheckWarning(Caution.INCONCLUSIVE, text), by_memory=True)
    return result


def judge_postmaster(
    reply: ProbeResult, settings: TransactionSettings, memory: Memory, now: float, addresses: int
) -> ProbeResult:
    """Return the result of a check that reached RCPT TO; the node has this many `addresses`."""
    memory = memory._replace(null_sender=True)
    if reply.ok:
        memory = memory._replace(
            postmaster=True, postmaster_warning=None, postmaster_paused_until=float("-inf")
        )
        return replace(reply, tested=TO_RCPT, memory=memory)
    has_failed = reply.reason is Reason.BUSY and memory.postmaster
    if has_failed or reply.reason in (Reason.TIMEOUT, Reason.RATE_LIMITED):
        return replace(judge_reply(reply, settings), memory=memory)
    warning = _warning(reply, memory)
    memory = _paused(memory._replace(postmaster_warning=warning), now, addresses)
    passed = replace(reply, reason=Reason.OK, phase=None, tested=TO_MAIL)
    passed = replace(passed, warning=warning, memory=memory)
    if reply.reason is Reason.REJECTED and memory.postmaster:
        failure = replace(reply, reason=Reason.REFUSES_MAIL, memory=memory, by_memory=True)
        return replace(passed, suspected=failure, by_memory=True)
    return passed


def _warning(reply: ProbeResult, memory: Memory) -> CheckWarning | None:
    answer = f"{reply.code} {reply.text}" if reply.code else "no valid reply"
    if reply.reason is not Reason.REJECTED:
        caution = Caution.GREYLISTED if reply.reason is Reason.GREYLISTED else Caution.INCONCLUSIVE
        text = f"RCPT TO:<postmaster> got {answer}; if real mail arrives, set a test `recipient`"
        return CheckWarning(caution, text)
    if not memory.postmaster:
        # Exim, OpenSMTPD and Haraka reject this recipient as they are shipped.
        return None
    text = (
        f"has begun to reject RCPT TO:<postmaster> ({answer}), and no other node accepts it: make"
        " sure that real mail arrives, and that this server is on no block list"
    )
    return CheckWarning(Caution.CONTROL_REJECTED, text)


def _paused(memory: Memory, now: float, addresses: int) -> Memory:
    """Return the memory after one more refusal of the postmaster."""
    recent = [at for at in memory.postmaster_refused_at if now - at < _HOUR_SECONDS]
    refused_at = (*recent, now)[-_QUICK_TRIES:]
    is_policy = memory.postmaster_warning is None
    pause = max(_PAUSE_SECONDS, addresses * _PAUSE_SECONDS_PER_ADDRESS)
    if addresses == 1 and len(refused_at) < _QUICK_TRIES and not is_policy:
        pause = 0.0
    return memory._replace(postmaster_refused_at=refused_at, postmaster_paused_until=now + pause)
