"""One run of the transaction check, for the scheduler and for `rrdns probe`.

If a node stalls, up to three others are probed for comparison. If they are slow too, as with a slow
DNS block list, it stays in DNS with a warning, and gets five times the usual timeout.
"""

import asyncio
import os
from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from rrdns.health import postmaster, transaction
from rrdns.health.fleet import Fleet
from rrdns.health.state import TargetState
from rrdns.health.witnesses import stall_peers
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
)
from rrdns.prober.probe import Transcript, TranscriptLine, probe
from rrdns.smtp.dialogue import Dialogue
from rrdns.smtp.samples import NONCE_BYTES, build_message
from rrdns.smtp.transaction import POSTMASTER, TransactionDialogue

_COMPARED_NODES: Final = 3
_PATIENCE: Final = 5
_SLOW: Final = CheckWarning(
    Caution.SLOW,
    "other nodes have been slow too: check whether a DNS block list or a shared scanner is slow",
)


async def check_transaction(
    target: Target,
    state: TargetState,
    helo: str | None,
    fleet: Fleet | None,
    transcript: Transcript | None = None,
    *,
    addresses: int = 1,
) -> ProbeResult:
    """Run a target's transaction check. A `suspected` result is for `witnesses.compare`.

    `addresses` is the number of the node's addresses in the target's family.
    """
    is_patient = state.shares_delay
    patience = _PATIENCE if is_patient else 1
    started_at = asyncio.get_running_loop().time()
    result = await _transact(target, state, helo, transcript, patience, addresses)
    if not result.is_repeated:
        suspected = result.suspected and replace(result.suspected, started_at=started_at)
        result = replace(result, started_at=started_at, suspected=suspected)
    if is_patient:
        if result.ok and result.warning is None and transaction.is_slow(result, _settings(target)):
            return replace(result, warning=_SLOW)
    elif result.reason is Reason.STALLS and fleet is not None:
        others = fleet.pick(stall_peers(target, state, fleet), target, _COMPARED_NODES)
        if await _are_all_slow(others, helo):
            return replace(result, reason=Reason.INCONCLUSIVE, warning=_SLOW)
    return result


async def _are_all_slow(others: Mapping[Target, TargetState], helo: str | None) -> bool:
    async def is_slow(target: Target) -> bool:
        result = await _transact(target, others[target], helo)
        return transaction.is_slow(result, _settings(target))

    probes = [asyncio.create_task(is_slow(target)) for target in others]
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
        is_due = postmaster.asks_for_postmaster(memory, own, now, addresses)
        recipient = POSTMASTER if is_due else ""
        reply = await _send(target, recipient, None, helo, transcript, patience)
        if recipient and (reply.ok or reply.phase == "rcpt"):
            return postmaster.judge_postmaster(reply, settings, memory, now, addresses)
        return postmaster.judge_sender(reply, settings, memory)
    recipient = settings.recipient or ""
    if not settings.samples:
        reply = await _send(target, recipient, None, helo, transcript, patience)
        return transaction.judge_reply(reply, settings, check)
    replies: dict[str, ProbeResult] = {}
    is_retry = state.checks[CheckKind.TRANSACTION].failures > 0
    for name in transaction.sending_order(settings):
        if transcript is not None:
            remark = "control message" if name == CONTROL else f"sample {name}"
            transcript.append(TranscriptLine(0.0, "*", remark))
        replies[name] = await _send(target, recipient, name, helo, transcript, patience)
        if not transaction.goes_on(replies, settings, memory, is_retry=is_retry):
            break
    return transaction.judge_messages(replies, settings, check, memory, is_new=state.is_new)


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
