"""One run of the transaction check, for the scheduler and for `rrdns probe`.

Two kinds of trouble may have a cause that all nodes share, so up to three other nodes are probed
for comparison:

- A node stalls. If the others are slow too, as with a slow DNS block list, it stays in DNS with a
  warning, and gets five times the usual timeout.
- A node has begun to reject the control message. It fails only if another node accepts it.
"""

import asyncio
import os
import random
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Final

from rrdns.health import transaction
from rrdns.health.state import TargetState
from rrdns.model.targets import (
    CONTROL,
    Caution,
    Check,
    CheckKind,
    CheckWarning,
    Memory,
    ProbeResult,
    Reason,
    Target,
    TransactionSettings,
    Verdict,
)
from rrdns.prober.probe import Transcript, TranscriptLine, probe
from rrdns.smtp.dialogue import Dialogue
from rrdns.smtp.samples import NONCE_BYTES, build_message
from rrdns.smtp.transaction import POSTMASTER, TransactionDialogue

_COMPARED_NODES: Final = 3
_PATIENCE: Final = 5
_SLOW: Final = CheckWarning(
    Caution.SLOW,
    "other nodes are slow too: check whether a DNS block list or a shared scanner is slow",
)

# One target of each other node, with its state.
OtherNodes = Mapping[Target, TargetState]


async def check_transaction(
    target: Target, state: TargetState, helo: str | None, other_nodes: Callable[[], OtherNodes]
) -> ProbeResult:
    """Run a target's transaction check, and compare it with other nodes where necessary."""
    check = state.checks[CheckKind.TRANSACTION]
    is_patient = check.last is not None and check.last.warning == _SLOW
    result = await transact(target, state.memory, helo, patience=_PATIENCE if is_patient else 1)
    if result.warning is not None and result.warning.caution is Caution.CONTROL_REJECTED:
        is_alone = await _does_another_accept(other_nodes(), helo)
        # If no other node can tell, the earlier comparison stands.
        if is_alone or (is_alone is None and check.failure and check.failure.phase == "message"):
            return as_rejecting_all_mail(result)
    elif is_patient:
        if result.ok and result.warning is None and transaction.is_slow(result, _settings(target)):
            return replace(result, warning=_SLOW)
    elif result.reason is Reason.STALLS and await _are_all_slow(other_nodes(), helo):
        return replace(result, reason=Reason.INCONCLUSIVE, warning=_SLOW)
    return result


def as_rejecting_all_mail(result: ProbeResult) -> ProbeResult:
    """Return the failure of a node whose result has the warning `control_rejected`."""
    return replace(result, reason=Reason.REFUSES_MAIL, phase="message", warning=None, tested=())


async def _does_another_accept(others: OtherNodes, helo: str | None) -> bool | None:
    """Return whether another node accepts the control message; None if none of them answers it."""
    comparable = [
        target
        for target, state in others.items()
        if state.memory.control and state.fast.verdict is not Verdict.DOWN
    ]
    random.shuffle(comparable)
    # Ask those first that accepted it last time, so that one working node among many is found.
    comparable.sort(key=lambda target: CONTROL not in others[target].tested)
    answer = None
    for target in comparable[:_COMPARED_NODES]:
        reply = await _send(target, _settings(target).recipient or "", CONTROL, helo)
        if transaction.is_accepted(reply):
            return True
        if transaction.is_answered(reply):
            answer = False
    return answer


async def _are_all_slow(others: OtherNodes, helo: str | None) -> bool:
    async def is_slow(target: Target) -> bool:
        result = await transact(target, others[target].memory, helo)
        return transaction.is_slow(result, _settings(target))

    comparable = [
        target
        for target, state in others.items()
        if state.verdict is Verdict.UP
        and (settings := target.settings.transaction)
        and not settings.is_implicit
    ]
    chosen = random.sample(comparable, min(len(comparable), _COMPARED_NODES))
    probes = [asyncio.create_task(is_slow(target)) for target in chosen]
    try:
        for finished in asyncio.as_completed(probes):
            if not await finished:
                return False
    finally:
        for task in probes:
            task.cancel()
    return bool(probes)


async def transact(
    target: Target,
    memory: Memory,
    helo: str | None,
    transcript: Transcript | None = None,
    patience: int = 1,
) -> ProbeResult:
    """Run a target's transactions, with `patience` times the timeout; return the judged result.

    Each test message has its own connection, because a server may hang up after it refused one.
    """
    settings, check = _settings(target), target.settings.check
    recipient, now = settings.recipient or "", asyncio.get_running_loop().time()
    if settings.is_implicit and transaction.asks_for_postmaster(memory, now):
        recipient = POSTMASTER
    if not settings.samples:
        reply = await _send(target, recipient, None, helo, transcript, patience)
        if settings.is_implicit:
            return transaction.judge_default(reply, settings, check, memory, now)
        return transaction.judge_reply(reply, settings, check)
    replies: dict[str, ProbeResult] = {}
    for name in transaction.sending_order(settings):
        if transcript is not None:
            remark = "control message" if name == CONTROL else f"sample {name}"
            transcript.append(TranscriptLine(0.0, "*", remark))
        replies[name] = await _send(target, recipient, name, helo, transcript, patience)
        if not transaction.goes_on(replies, settings, memory):
            break
    return transaction.judge_messages(replies, settings, check, memory)


async def _send(
    target: Target,
    recipient: str,
    message_name: str | None,
    helo: str | None,
    transcript: Transcript | None = None,
    patience: int = 1,
) -> ProbeResult:
    sender, message = _settings(target).sender or "", b""
    if message_name is not None:
        # The import is slow, and most configurations have no samples.
        from email.utils import formatdate

        nonce = os.urandom(NONCE_BYTES)
        message = build_message(message_name, sender, recipient, formatdate(), nonce)

    def new_dialogue(own_name: str) -> Dialogue:
        return TransactionDialogue(own_name, sender, recipient, message)

    timeout_seconds = _settings(target).timeout_seconds * patience
    settings = replace(
        target.settings,
        check=Check.EHLO,
        # Ordinary senders do not verify certificates. Verification is the fast check's job.
        verify=False,
        banner_timeout_seconds=max(target.settings.banner_timeout_seconds, timeout_seconds),
        command_timeout_seconds=timeout_seconds,
    )
    target = replace(target, settings=settings)
    return await probe(target, helo=helo, transcript=transcript, new_dialogue=new_dialogue)


def _settings(target: Target) -> TransactionSettings:
    assert target.settings.transaction is not None  # noqa: S101 - only then is it checked
    return target.settings.transaction
