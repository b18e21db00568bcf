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

# By default, fail2ban bans a client after five refusals within ten minutes. So a node gets at most
# four in that time, shared among its addresses. The pauses normally leave one for `rrdns probe`.
_MOST_REFUSALS: Final = 4
_FIND_SECONDS: Final = 600.0
_PAUSE_SECONDS_PER_ADDRESS: Final = 300.0
# A deferral often ends by itself, and keeps the node out of DNS until it is asked again.
_DEFERRAL_PAUSE_SECONDS: Final = 150.0
# A node with a single address gets this many tries an hour without the pause.
_QUICK_TRIES: Final = 3
_HOUR_SECONDS: Final = 3600.0
# fail2ban's filter for Postfix counts these, but not the 421, 451 and 452 of a server in trouble.
_COUNTED_DEFERRALS: Final = (450, 454)
# Nor does it count this 450, with which postscreen ends its deep protocol tests.
_POSTSCREEN: Final = "4.3.2 Service currently unavailable"


def _counts_for_ban(result: ProbeResult) -> bool:
    """Return whether fail2ban may count the reply that ended a transaction."""
    if result.code in _COUNTED_DEFERRALS:
        return result.phase == "rcpt" and result.text != _POSTSCREEN
    return (result.code or 0) >= 500


def asks_for_postmaster(memory: Memory, check: CheckState, now: float, addresses: int) -> bool:
    """Return whether the check goes on to RCPT TO this time; the node has so many `addresses`.

    Within fail2ban's limit, a pause delays neither the confirmation of a failure nor the return
    from another failure.
    """
    refusals = sum(now - at <= _FIND_SECONDS for at in memory.postmaster_refused_at)
    if refusals >= max(1, _MOST_REFUSALS // addresses):
        return False
    has_other_failure = check.failure is not None and not _counts_for_ban(check.failure)
    is_urgent = memory.postmaster and (check.failures == 1 or has_other_failure)
    return is_urgent or now >= memory.postmaster_paused_until


def judge_sender(reply: ProbeResult, settings: TransactionSettings, memory: Memory) -> ProbeResult:
    """Return the result of a check that ended before RCPT TO, whose last reply stands."""
    if reply.ok:
        refusal = memory.postmaster_refusal
        if refusal is None or _is_policy(refusal, memory):
            return replace(reply, tested=TO_MAIL)
        return _judge_refusal(replace(refusal, is_repeated=True), settings, memory)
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
        memory = memory.unpaused()._replace(postmaster=True, postmaster_refusal=None)
        return replace(reply, tested=TO_RCPT, memory=memory)
    if _is_trouble(reply, memory) and not _counts_for_ban(reply):
        return _judge_refusal(reply, settings, memory.unpaused())
    return _judge_refusal(reply, settings, _paused(memory, reply, now, addresses))


def _is_trouble(reply: ProbeResult, memory: Memory) -> bool:
    """Return whether a reply to RCPT TO means the same as it would at any other step."""
    has_failed = reply.reason is Reason.BUSY and memory.postmaster
    return has_failed or reply.reason in (Reason.TIMEOUT, Reason.RATE_LIMITED)


def _is_policy(reply: ProbeResult, memory: Memory) -> bool:
    # Exim, OpenSMTPD and Haraka reject this recipient as they are shipped.
    return reply.reason is Reason.REJECTED and not memory.postmaster


def _judge_refusal(
    reply: ProbeResult, settings: TransactionSettings, memory: Memory
) -> ProbeResult:
    reply = replace(reply, memory=memory)
    if _is_trouble(reply, memory):
        return judge_reply(reply, settings)
    passed = replace(reply, reason=Reason.OK, phase=None, tested=TO_MAIL)
    if _is_policy(reply, memory):
        return passed
    passed = replace(passed, warning=_warning(reply))
    if reply.reason is not Reason.REJECTED:
        return passed
    failure = replace(reply, reason=Reason.REFUSES_MAIL, by_memory=True)
    return replace(passed, suspected=failure, by_memory=True)


def _warning(reply: ProbeResult) -> CheckWarning:
    answer = f"{reply.code} {reply.text}" if reply.code else "no valid reply"
    if reply.reason is not Reason.REJECTED:
        caution = Caution.GREYLISTED if reply.reason is Reason.GREYLISTED else Caution.INCONCLUSIVE
        text = f"RCPT TO:<postmaster> got {answer}; if real mail arrives, set a test `recipient`"
        return CheckWarning(caution, text)
    text = (
        f"has begun to reject RCPT TO:<postmaster> ({answer}): make sure that real mail arrives,"
        " and that this server is on no block list"
    )
    return CheckWarning(Caution.CONTROL_REJECTED, text)


def _paused(memory: Memory, reply: ProbeResult, now: float, addresses: int) -> Memory:
    """Return the memory after one more refusal of the postmaster."""
    recent = [at for at in memory.postmaster_refused_at if now - at < _HOUR_SECONDS]
    refused_at = (*recent, now)[-_MOST_REFUSALS:]
    if addresses == 1 and len(refused_at) < _QUICK_TRIES and not _is_policy(reply, memory):
        pause = 0.0
    elif _is_trouble(reply, memory):
        pause = _DEFERRAL_PAUSE_SECONDS
    else:
        pause = max(_FIND_SECONDS, addresses * _PAUSE_SECONDS_PER_ADDRESS)
    return memory._replace(
        postmaster_refusal=replace(reply, started_at=now),
        postmaster_refused_at=refused_at,
        postmaster_paused_until=now + pause,
    )
