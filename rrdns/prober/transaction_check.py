"""One run of the transaction check, for the scheduler and for `rrdns probe`.

Some trouble may have a cause that all nodes share, so up to three other nodes are probed for
comparison:

- A node stalls. If the others are slow too, as with a slow DNS block list, it stays in DNS with a
  warning, and gets five times the usual timeout.
- A node is suspected of bouncing mail or of not filtering it: see `health/witnesses.py`.
"""

import asyncio
import os
import random
from collections.abc import Callable
from dataclasses import replace
from typing import Final

from rrdns.health import postmaster, transaction, witnesses
from rrdns.health.state import TargetState
from rrdns.health.witnesses import OtherNodes
from rrdns.model.targets import (
    CONTROL,
    Caution,
    Check,
    CheckKind,
    CheckWarning,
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


async def check_transaction(
    target: Target,
    state: TargetState,
    helo: str | None,
    other_nodes: Callable[[], OtherNodes],
    transcript: Transcript | None = None,
    *,
    addresses: int = 1,
) -> ProbeResult:
    """Run a target's transaction check, and compare it with other nodes where necessary.

    `addresses` is the number of the node's addresses in the target's family.
    """
    last = state.checks[CheckKind.TRANSACTION].last
    is_patient = bool(last and last.warning and last.warning.caution is Caution.SLOW)
    patience = _PATIENCE if is_patient else 1
    result = await _transact(target, state, helo, transcript, patience, addresses)
    if result.suspected is not None:
        return await _compared(result, target, state, helo, other_nodes())
    if is_patient:
        if result.ok and result.warning is None and transaction.is_slow(result, _settings(target)):
            return replace(result, warning=_SLOW)
    elif result.reason is Reason.STALLS and await _are_all_slow(other_nodes(), helo):
        return replace(result, reason=Reason.INCONCLUSIVE, warning=_SLOW)
    return result


async def _compared(
    result: ProbeResult, target: Target, state: TargetState, helo: str | None, others: OtherNodes
) -> ProbeResult:
    """Return a suspect's result after the search for a witness.

    A witness is probed anew, because its last pass may be older than a cause that all nodes share.
    """
    failure, is_shared = result.suspected, False
    assert failure is not None  # noqa: S101 - only a suspect is compared
    for checks in witnesses.comparable(target, others):
        is_shared = any(witnesses.rejects_too(check.last) for check in checks.values())
        for other in witnesses.likely_witnesses(target, state, checks, failure)[:_COMPARED_NODES]:
            reply = await _transact(other, others[other], helo)
            if witnesses.is_witness(reply, failure, state):
                return failure
            if witnesses.rejects_too(reply):
                is_shared = True
                if _settings(target).is_implicit:
                    # fail2ban counts each refusal of the postmaster.
                    break
        if is_shared and not failure.missed:
            break
    check = state.checks[CheckKind.TRANSACTION]
    return witnesses.without_witness(result, check, is_shared=is_shared)


async def _are_all_slow(others: OtherNodes, helo: str | None) -> bool:
    async def is_slow(target: Target) -> bool:
        result = await _transact(target, others[target], helo)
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


async def _transact(
    target: Target,
    state: TargetState,
    helo: str | None,
    transcript: Transcript | None = None,
    patience: int = 1,
    addresses: int = 1,
) -> ProbeResult:
    """Run a target's transactions, with `patience` times the timeout; return the judged result.

    Each test message has its own connection, because a server may hang up after it refused one.
    """
    settings, check, memory = _settings(target), target.settings.check, state.memory
    if settings.is_implicit:
        own, now = state.checks[CheckKind.TRANSACTION], asyncio.get_running_loop().time()
        recipient = POSTMASTER if postmaster.asks_for_postmaster(memory, own, now) else ""
        reply = await _send(target, recipient, None, helo, transcript, patience)
        if recipient and (reply.ok or reply.phase == "rcpt"):
            return postmaster.judge_postmaster(reply, settings, memory, now, addresses)
        return postmaster.judge_sender(reply, settings, memory, own)
    recipient = settings.recipient or ""
    if not settings.samples:
        reply = await _send(target, recipient, None, helo, transcript, patience)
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
