"""One run of the transaction check, for the scheduler and for `rrdns probe`.

If a node stalls, up to three other nodes are probed for comparison. If they are slow too, as with a
slow DNS block list, the node stays in DNS with a warning, and gets five times the usual timeout.
"""

import asyncio
import os
import random
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Final

from rrdns.health.state import TargetState
from rrdns.health.transaction import judge_transaction
from rrdns.model.targets import (
    TRANSACTION_PHASES,
    Caution,
    Check,
    CheckKind,
    CheckWarning,
    ProbeResult,
    Reason,
    Sample,
    Target,
    TransactionSettings,
    Verdict,
)
from rrdns.prober.probe import Transcript, TranscriptLine, probe
from rrdns.smtp.dialogue import Dialogue
from rrdns.smtp.samples import NONCE_BYTES, sample_message
from rrdns.smtp.transaction import TransactionDialogue

_COMPARED_NODES: Final = 3
_PATIENCE: Final = 5
_SLOW: Final = CheckWarning(
    Caution.SLOW,
    "other nodes are slow too: check whether a DNS block list or a shared scanner is slow",
)

# Returns one target of each other node, with its state.
OtherNodes = Callable[[], Mapping[Target, TargetState]]


async def check_transaction(
    target: Target,
    state: TargetState,
    helo: str | None,
    other_nodes: OtherNodes = dict,
    transcript: Transcript | None = None,
) -> ProbeResult:
    """Run a target's transaction check, and return the judged result."""
    settings = target.settings.transaction
    assert settings is not None  # noqa: S101 - called only then
    last = state.checks[CheckKind.TRANSACTION].last
    is_patient = last is not None and last.warning == _SLOW
    timeout = settings.timeout_seconds * (_PATIENCE if is_patient else 1)
    replies = await _transact(target, replace(settings, timeout_seconds=timeout), helo, transcript)
    result = judge_transaction(replies, settings, target.settings.check, state.refused_samples)
    if is_patient:
        if result.ok and result.warning is None and _is_slow(result, settings):
            return replace(result, warning=_SLOW)
    elif result.reason is Reason.STALLS and await _are_all_slow(other_nodes(), helo):
        return replace(result, reason=Reason.INCONCLUSIVE, warning=_SLOW)
    return result


async def _are_all_slow(others: Mapping[Target, TargetState], helo: str | None) -> bool:
    async def is_slow(target: Target, settings: TransactionSettings) -> bool:
        return _is_slow(await _transact(target, settings, helo), settings)

    comparable = [
        (target, settings)
        for target, state in others.items()
        if state.verdict is Verdict.UP
        and (settings := target.settings.transaction)
        and not settings.is_implicit
    ]
    chosen = random.sample(comparable, min(len(comparable), _COMPARED_NODES))
    probes = [asyncio.create_task(is_slow(*other)) for other in chosen]
    try:
        for finished in asyncio.as_completed(probes):
            if not await finished:
                return False
    finally:
        for task in probes:
            task.cancel()
    return bool(probes)


def _is_slow(result: ProbeResult, settings: TransactionSettings) -> bool:
    limit = settings.timeout_seconds / 2
    return any(result.seconds.get(phase, 0.0) > limit for phase in TRANSACTION_PHASES)


async def _transact(
    target: Target,
    settings: TransactionSettings,
    helo: str | None,
    transcript: Transcript | None = None,
) -> ProbeResult:
    """Run a mail transaction; return the last reply and the refused and accepted samples.

    Each sample has its own connection, because a server may hang up after it refused one.
    """
    smtp_settings = replace(
        target.settings,
        check=Check.EHLO,
        # Ordinary senders do not verify certificates. Verification is the fast check's job.
        verify=False,
        banner_timeout_seconds=max(
            target.settings.banner_timeout_seconds, settings.timeout_seconds
        ),
        command_timeout_seconds=settings.timeout_seconds,
    )
    target = replace(target, settings=smtp_settings)
    refused: list[Sample] = []
    accepted: list[Sample] = []
    for sample in settings.samples or (None,):
        result = await _send(target, settings, sample, helo, transcript)
        if not result.ok or sample is None:
            break
        (refused if (result.code or 0) >= 500 else accepted).append(sample)
    return replace(result, refused=tuple(refused), accepted=tuple(accepted))


async def _send(
    target: Target,
    settings: TransactionSettings,
    sample: Sample | None,
    helo: str | None,
    transcript: Transcript | None,
) -> ProbeResult:
    sender, recipient = settings.sender or "", settings.recipient or ""

    def new_dialogue(own_name: str) -> Dialogue:
        if sample is None:
            return TransactionDialogue(own_name, sender, recipient)
        # The import is slow, and most configurations have no samples.
        from email.utils import formatdate

        author = sender or f"MAILER-DAEMON@{own_name}"
        message = sample_message(sample, author, recipient, formatdate(), os.urandom(NONCE_BYTES))
        return TransactionDialogue(own_name, sender, recipient, message)

    if transcript is not None and sample is not None:
        transcript.append(TranscriptLine(0.0, "*", f"sample {sample}"))
    return await probe(target, helo=helo, transcript=transcript, new_dialogue=new_dialogue)
