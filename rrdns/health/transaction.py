"""Judges a transaction check: the node refuses mail, stalls, or does not filter.

A rejected sample proves a working filter only beside the control, a harmless message with the same
envelope and headers that the node accepts. The default check sends no message, but asks for the
postmaster, because a proxy such as nginx answers everything before RCPT TO itself.
"""

import re
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Final

from rrdns.model.targets import (
    CONTROL,
    TRANSACTION_PHASES,
    Caution,
    Check,
    CheckWarning,
    Memory,
    ProbeResult,
    Reason,
    Sample,
    TransactionSettings,
)

# The reply to each test message that was sent, by name, beginning with the control.
Replies = Mapping[str, ProbeResult]

# These kinds of fast check stop before EHLO, so they miss some failures that occur before MAIL
# FROM. With them, the transaction check counts such failures.
_SHALLOW_CHECKS: Final = frozenset({Check.NONE, Check.TCP, Check.BANNER})
# rspamd sends this reply text both for greylisting and when a scanner has failed.
_RSPAMD_SOFT_REJECT: Final = "4.7.1 Try again later"
_TO_MAIL: Final = ("tcp", "banner", "ehlo", "mail")
_TO_RCPT: Final = (*_TO_MAIL, "rcpt")
# The pauses before a node that defers mail for the postmaster is asked again. They grow quickly,
# because fail2ban counts such replies in the node's log.
_POSTMASTER_PAUSES_SECONDS: Final = (0.0, 300.0, 1200.0, 3600.0)
_SENDER_ADVICE: Final = (
    "set a `sender` whose SPF record lists the name servers, so that DMARC passes"
)
_NAME_ADVICE: Final = "give this server a reverse DNS name and a HELO name that resolve to it"
_ABOUT_SENDER: Final = re.compile(r"\b(?:spf|dmarc|sender)\b", re.IGNORECASE)
_ABOUT_NAME: Final = re.compile(r"\b(?:helo|ehlo|ptr|rdns|reverse|hostname)\b", re.IGNORECASE)


def judge_reply(reply: ProbeResult, settings: TransactionSettings, check: Check) -> ProbeResult:
    """Return the result of a transaction that ended with this reply; `check` is the fast check."""
    if reply.ok:
        return replace(reply, tested=_TO_RCPT if settings.recipient else _TO_MAIL)
    if reply.reason is Reason.RATE_LIMITED:
        return reply
    if reply.reason is Reason.GREYLISTED:
        return replace(reply, warning=CheckWarning(Caution.GREYLISTED, _reply_text(reply)))
    is_in_transaction = reply.phase in TRANSACTION_PHASES
    if not _counts(reply, settings, check):
        # The default check is silent about a node's policy, and about what the fast check sees.
        is_fault = is_in_transaction and reply.reason in (Reason.TIMEOUT, Reason.PROTOCOL)
        warning = CheckWarning(Caution.INCONCLUSIVE, _reply_text(reply))
        is_shown = is_fault or not settings.is_implicit
        return replace(reply, reason=Reason.INCONCLUSIVE, warning=warning if is_shown else None)
    if not is_in_transaction or (reply.reason is Reason.PROTOCOL and reply.text):
        return reply
    reason = Reason.STALLS if reply.reason is Reason.TIMEOUT else Reason.REFUSES_MAIL
    return replace(reply, reason=reason)


def _counts(reply: ProbeResult, settings: TransactionSettings, check: Check) -> bool:
    """Return whether a transaction that did not complete is a failure of the node."""
    if settings.is_implicit:
        return reply.reason is Reason.BUSY and reply.phase in TRANSACTION_PHASES
    if reply.reason is Reason.LOCAL:
        return False
    if reply.phase not in TRANSACTION_PHASES:
        return reply.reason is Reason.TLS or check in _SHALLOW_CHECKS
    # A rejection is no failure if the check uses the default sender and recipient, because a node
    # may refuse the null sender by policy.
    return reply.reason is not Reason.REJECTED or bool(settings.sender or settings.recipient)


def _reply_text(reply: ProbeResult) -> str:
    words = (reply.reason, reply.phase and f"in {reply.phase}", reply.code, reply.text)
    return " ".join(str(word) for word in words if word)


# --- the default check ----------------------------------------------------------------------------


def asks_for_postmaster(memory: Memory, now: float) -> bool:
    """Return whether the default check goes on to RCPT TO:<postmaster> this time."""
    return memory.postmaster is not False and now >= memory.postmaster_paused_until


def judge_default(
    reply: ProbeResult, settings: TransactionSettings, check: Check, memory: Memory, now: float
) -> ProbeResult:
    """Return the result of the default check, which started at `now`.

    Only a 4xx reply fails it. For the postmaster, the node must have accepted that address before.
    """
    result = judge_reply(reply, settings, check)
    if reply.ok and asks_for_postmaster(memory, now):
        memory = memory._replace(postmaster=True, postmaster_warning=None)
        return replace(result, tested=_TO_RCPT, memory=memory)
    if reply.ok:
        return replace(result, warning=memory.postmaster_warning)
    has_failed = reply.reason is Reason.BUSY and memory.postmaster
    if reply.phase != "rcpt" or has_failed or reply.reason in (Reason.TIMEOUT, Reason.RATE_LIMITED):
        return result
    if reply.reason is Reason.REJECTED:
        memory = memory._replace(postmaster=False, postmaster_warning=None)
    else:
        caution = Caution.GREYLISTED if reply.reason is Reason.GREYLISTED else Caution.INCONCLUSIVE
        answer = f"{reply.code} {reply.text}" if reply.code else "no valid reply"
        text = f"RCPT TO:<postmaster> got {answer}; if real mail arrives, set a test `recipient`"
        pauses = _POSTMASTER_PAUSES_SECONDS
        memory = memory._replace(
            postmaster_warning=CheckWarning(caution, text),
            postmaster_paused_until=now + pauses[min(memory.postmaster_deferrals, len(pauses) - 1)],
            postmaster_deferrals=memory.postmaster_deferrals + 1,
        )
    passed = replace(reply, reason=Reason.OK, phase=None, tested=_TO_MAIL)
    return replace(passed, warning=memory.postmaster_warning, memory=memory)


# --- test messages --------------------------------------------------------------------------------


def is_accepted(reply: ProbeResult) -> bool:
    """Return whether the node took a test message."""
    return reply.ok and (reply.code or 0) < 300


def is_answered(reply: ProbeResult) -> bool:
    """Return whether the node accepted, rejected or deferred a test message after reading it."""
    is_deferred = reply.phase == "message" and reply.reason in (Reason.BUSY, Reason.GREYLISTED)
    return reply.ok or is_deferred


def is_slow(reply: ProbeResult, settings: TransactionSettings) -> bool:
    """Return whether a step of a transaction took more than half of the timeout."""
    limit = settings.timeout_seconds / 2
    return any(reply.seconds.get(phase, 0.0) > limit for phase in TRANSACTION_PHASES)


def sending_order(settings: TransactionSettings) -> list[str]:
    """Return the names of the test messages. EICAR goes early: a dead scanner delays each one."""
    return [CONTROL, *sorted(settings.samples, key=lambda sample: sample is not Sample.EICAR)]


def goes_on(replies: Replies, settings: TransactionSettings, memory: Memory) -> bool:
    """Return whether to send the next sample; after a failure, that would delay the failover."""
    *_, (name, reply) = replies.items()
    if name == CONTROL:
        is_hung = reply.reason is Reason.BUSY and memory.control and is_slow(reply, settings)
        return is_answered(reply) and not is_hung
    if is_accepted(reply):
        return not (name in memory.refused and memory.control and settings.removes_unfiltered)
    return reply.ok or (is_answered(reply) and is_accepted(replies[CONTROL]))


def judge_messages(
    replies: Replies, settings: TransactionSettings, check: Check, memory: Memory
) -> ProbeResult:
    """Return the result of a transaction with test messages.

    A node that has begun to reject the control gets the warning `control_rejected`. The caller
    makes that a failure if other nodes accept the control.
    """
    control, before = replies[CONTROL], memory
    has_control = is_accepted(control)
    if has_control and memory.control is False:
        # The earlier refusals were those of a node that rejected every message of this check.
        memory = memory._replace(refused=frozenset())
    samples = {name: replies[name] for name in settings.samples if name in replies}
    accepted = [name for name, reply in samples.items() if is_accepted(reply)]
    refused = [name for name, reply in samples.items() if _is_refusal(reply, control)]
    result = judge_reply(control, settings, check)
    if samples:
        undecided = [name for name in samples if name not in (*accepted, *refused)]
        reply = replace(control, reason=Reason.OK, phase=None)
        if undecided:
            reply = samples[undecided[0]]
            # Without a control, rspamd's reply means a dead scanner if the node ever had one.
            has_lost_scanner = not has_control and undecided[0] in memory.refused
            if reply.text == _RSPAMD_SOFT_REJECT and not has_lost_scanner:
                reply = replace(reply, reason=Reason.GREYLISTED)
        result = judge_reply(reply, settings, check)
        if not result.reason.is_failure:
            result = _with_findings(result, control, accepted, settings, memory)
    # One deferral of a sample that the node normally accepts may be a passing fault, not a filter.
    learned = (name for name in refused if samples[name].ok or name not in before.accepted)
    memory = memory._replace(refused=memory.refused.union(learned), accepted=frozenset(accepted))
    if samples:
        memory = memory._replace(control=has_control or bool(memory.control))
    tested = (*result.tested, CONTROL, *refused) if has_control and result.ok else result.tested
    return replace(result, tested=tested, memory=memory)


def _is_refusal(reply: ProbeResult, control: ProbeResult) -> bool:
    """Return whether a node refused a sample; with Postfix's `soft_bounce`, it does so with 4xx."""
    if reply.ok:
        return not is_accepted(reply)
    is_deferred = reply.reason is Reason.BUSY and reply.phase == "message"
    return is_deferred and reply.text != _RSPAMD_SOFT_REJECT and is_accepted(control)


def _with_findings(
    result: ProbeResult,
    control: ProbeResult,
    accepted: Collection[str],
    settings: TransactionSettings,
    memory: Memory,
) -> ProbeResult:
    """Return the result with the gravest finding about the control and the accepted samples."""
    if missed := [name for name in accepted if name in memory.refused]:
        text = f"accepted {_names(missed)}, which it used to reject"
        if settings.removes_unfiltered:
            return ProbeResult(Reason.UNFILTERED, "message", 250, text, result.seconds, result.tls)
        return replace(result, warning=CheckWarning(Caution.UNFILTERED, text))
    if result.ok and not is_accepted(control):
        return replace(result, warning=_control_warning(control, memory))
    if accepted:
        text = (
            f"has never rejected {_names(accepted)}, so the filter may not be working: check the"
            " filter and the test recipient"
        )
        return replace(result, warning=CheckWarning(Caution.NEVER_REFUSED, text))
    return result


def _control_warning(control: ProbeResult, memory: Memory) -> CheckWarning:
    reply = f"{control.code} {control.text}"
    may_greylist = control.text == _RSPAMD_SOFT_REJECT and not memory.control
    if control.reason is Reason.GREYLISTED or may_greylist:
        return CheckWarning(Caution.GREYLISTED, f"deferred the harmless control message: {reply}")
    causes = ((_ABOUT_SENDER, _SENDER_ADVICE), (_ABOUT_NAME, _NAME_ADVICE))
    likely = [advice for pattern, advice in causes if pattern.search(reply)]
    advice = ", and ".join(likely or (_SENDER_ADVICE, _NAME_ADVICE))
    if memory.control:
        text = (
            f"has begun to reject the harmless control message ({reply}), and no other node accepts"
            f" it: make sure that real mail arrives; if it does, {advice}"
        )
        return CheckWarning(Caution.CONTROL_REJECTED, text)
    text = f"rejects the harmless control message ({reply}), so filtering is not tested: {advice}"
    return CheckWarning(Caution.CONTROL_NEVER_ACCEPTED, text)


def _names(samples: Collection[str]) -> str:
    names = {"gtube": "test spam (GTUBE)", "eicar": "the test virus (EICAR)"}
    return " and ".join(names[sample] for sample in samples)
