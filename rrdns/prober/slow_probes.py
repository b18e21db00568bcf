"""One run of the transaction, agent or command check, for the scheduler and for `rrdns probe`."""

import os
import time
from dataclasses import replace
from typing import Final

from rrdns.model.targets import (
    AgentSettings,
    Caution,
    Check,
    CommandSettings,
    Outcome,
    ProbeResult,
    Reason,
    Sample,
    Target,
    TransactionSettings,
)
from rrdns.prober.agent_check import AgentState, query_agent
from rrdns.prober.command_check import CommandRunner, CommandState, expand_arguments
from rrdns.prober.probe import TranscriptLine, probe
from rrdns.smtp.dialogue import Dialogue
from rrdns.smtp.samples import NONCE_BYTES, sample_message
from rrdns.smtp.transaction import TransactionDialogue

Transcript = list[TranscriptLine]

_AGENT_REASONS: Final = {
    AgentState.UP: Reason.OK,
    AgentState.DOWN: Reason.AGENT_DOWN,
    AgentState.DRAIN: Reason.AGENT_DRAIN,
    AgentState.UNCHANGED: Reason.INCONCLUSIVE,
    AgentState.UNREACHABLE: Reason.INCONCLUSIVE,
}
_COMMAND_OUTCOMES: Final = {
    CommandState.OK: (Reason.OK, None),
    CommandState.WARNING: (Reason.OK, Caution.COMMAND_WARNING),
    CommandState.CRITICAL: (Reason.COMMAND_FAILED, None),
    CommandState.UNKNOWN: (Reason.INCONCLUSIVE, Caution.INCONCLUSIVE),
}


async def probe_transaction(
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


async def probe_agent(
    target: Target, settings: AgentSettings, transcript: Transcript | None = None
) -> Outcome:
    """Ask the node's agent for its report."""
    is_ipv6 = ":" in target.probed
    started = time.monotonic()
    report = await query_agent(
        target.probed,
        settings.port,
        timeout_seconds=settings.timeout_seconds,
        source_address=target.settings.source_ipv6 if is_ipv6 else target.settings.source_ipv4,
    )
    seconds = time.monotonic() - started
    result = ProbeResult(
        _AGENT_REASONS[report.state], None, None, report.reason, {"agent": seconds}
    )
    is_unreachable = report.state is AgentState.UNREACHABLE
    if transcript is not None:
        transcript += [
            TranscriptLine(0.0, "*", f"connecting to {target.probed} port {settings.port}"),
            TranscriptLine(seconds, "*", report.reason)
            if is_unreachable
            else TranscriptLine(seconds, "<", report.line),
        ]
    if is_unreachable:
        return Outcome(result, Caution.AGENT_UNREACHABLE, f"port {settings.port}: {report.reason}")
    return Outcome(result)


async def probe_command(
    target: Target,
    settings: CommandSettings,
    runner: CommandRunner,
    transcript: Transcript | None = None,
) -> Outcome:
    """Run the monitoring plugin for a target."""
    values = {"address": target.probed, "port": str(target.settings.port)}
    arguments = expand_arguments(settings.arguments, values)
    started = time.monotonic()
    ended = await runner.run(arguments, timeout_seconds=settings.timeout_seconds)
    seconds = time.monotonic() - started
    if transcript is not None:
        end = ended.reason if ended.exit_code is None else f"exit code {ended.exit_code}"
        transcript += [
            TranscriptLine(0.0, ">", " ".join(arguments)),
            *(TranscriptLine(seconds, "<", line) for line in ended.output),
            TranscriptLine(seconds, "*", end),
        ]
    reason, caution = _COMMAND_OUTCOMES[ended.state]
    result = ProbeResult(reason, None, None, ended.reason, {"command": seconds})
    return Outcome(result, caution, ended.reason if caution else "")
