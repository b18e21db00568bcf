"""Chooses the spelling of each envelope that one check sends; `health/spellings.py` says why.

A check without a message sends a fresh spelling instead of the usual one. Messages keep the usual
spelling, because greylisting would defer each new one, so the fresh one goes before the first
message, in the same session.
"""

import asyncio
import random
import re
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Final, Protocol

from rrdns.health import spellings
from rrdns.health.fleet import Fleet
from rrdns.health.state import TargetState
from rrdns.model.targets import (
    CheckKind,
    Envelope,
    PauseCause,
    ProbeResult,
    Reason,
    Spellings,
    Target,
)
from rrdns.prober.probe import Prober, Transcript, TranscriptLine
from rrdns.smtp.transaction import split_replies

_SPELLING_BITS: Final = 64

Ask = Callable[[Envelope], Awaitable[ProbeResult]]


class Submit(Protocol):
    """The signature of a function that sends one message in a session of its own."""

    async def __call__(self, envelope: Envelope, fresh: Envelope | None = None, /) -> ProbeResult:
        """Send the message; a `fresh` envelope goes first, and is ended with RSET."""


class Speller:
    """The envelopes of one run of a check.

    - `known` belongs in that run's result.
    - `has_exceeded_limit`: a rate limit may be due to the additional transactions, which now pause.
    """

    def __init__(self, envelope: Envelope, state: TargetState, kind: CheckKind) -> None:
        check = state.checks[kind]
        known = check.spellings
        self.known = known if known and known.envelope == envelope else Spellings(envelope)
        self._bits = random.getrandbits(_SPELLING_BITS)
        if spellings.respelled(envelope, self._bits) == envelope:
            self._bits |= 1
        self._fresh = spellings.respelled(envelope, self._bits)
        self._can_vary = self._fresh != envelope
        may_be_stale = spellings.is_lookup_failure(check.last or check.failure)
        self._is_fresh_first = self._can_vary and (self.known.is_accepted or may_be_stale)
        is_out = check.failure is not None
        self._has_outlasted_cache = is_out and _now() - state.since >= spellings.CACHE_SECONDS
        self.has_exceeded_limit = False
        self._has_fresh_passed = False
        self._usual_reply: ProbeResult | None = None

    async def ask(self, ask: Ask) -> ProbeResult:
        """Run a transaction without a message, and return the reply that counts."""
        if not self._is_fresh_first:
            return await self._send_usual(ask)
        reply = self._as_configured(await ask(self._fresh))
        if not reply.ok:
            return await self._after_fresh_failed(reply, ask)
        self.known = spellings.after_acceptance(self.known, reply)
        if not spellings.is_quick(self.known, reply):
            # The node may have verified this spelling now, and has cached no failure for it.
            self.known = self.known._replace(usual_bits=self._bits)
        return reply

    async def submit(self, submit: Submit) -> ProbeResult:
        """Send one message, and return the reply that counts. The node gets it at most once."""
        if not self._is_fresh_first:
            return await self._send_usual(submit)
        reply = await self._submit_after_fresh(submit)
        if reply.reason is Reason.RATE_LIMITED:
            self.has_exceeded_limit = True
            self.known = spellings.paused(self.known, PauseCause.RATE_LIMITED, _now())
        elif self._has_fresh_passed and spellings.may_be_cached(reply):
            self.known = self.known._replace(usual_bits=self._bits)
            return self._as_configured(await submit(self._fresh))
        return reply

    async def trial(
        self, ask: Ask, timeout_seconds: float, transcript: Transcript | None
    ) -> ProbeResult | None:
        """Try a fresh spelling if that is due; return the reply if it shows a broken node."""
        usual = self._usual_reply
        if usual is None or not self._can_vary:
            return None
        is_due = spellings.is_trial_due(self.known, usual, timeout_seconds, _now())
        self.known = self.known._replace(usual_seconds=spellings.envelope_seconds(usual))
        if not is_due:
            return None
        if transcript is not None:
            remark = "another letter case, to get past Postfix's cache; a node may refuse it"
            transcript.append(TranscriptLine(0.0, "*", remark))
        reply = self._as_configured(await ask(self._fresh))
        if reply.ok:
            self.known = spellings.after_acceptance(self.known, reply)
        elif spellings.counts(reply, self._fresh, self.known, usual.text or ""):
            return reply
        if not self.known.is_accepted and reply.phase != "connect":
            self.known = spellings.after_failed_trial(self.known, reply, _now())
        return None

    @property
    def _usual(self) -> Envelope:
        return spellings.respelled(self.known.envelope, self.known.usual_bits)

    async def _send_usual(self, send: Ask) -> ProbeResult:
        reply = self._as_configured(await send(self._usual))
        self._usual_reply = self._usual_reply or reply
        if spellings.is_envelope_refused(reply):
            self.known = self.known._replace(usual_bits=0)
        return reply

    async def _submit_after_fresh(self, submit: Submit) -> ProbeResult:
        if self._has_fresh_passed:
            return self._as_configured(await submit(self._usual))
        first, reply = split_replies(self._as_configured(await submit(self._usual, self._fresh)))
        if reply is None:
            return await self._after_fresh_failed(first, submit)
        self._has_fresh_passed = True
        self.known = spellings.after_acceptance(self.known, first)
        is_explained = reply.reason is Reason.RATE_LIMITED or spellings.may_be_cached(reply)
        if spellings.is_envelope_refused(reply) and not is_explained:
            # The node may allow only one transaction in a session.
            return await self._fall_back(submit)
        return reply

    async def _after_fresh_failed(self, reply: ProbeResult, send: Ask) -> ProbeResult:
        if reply.reason is Reason.RATE_LIMITED or reply.phase not in spellings.ENVELOPE_PHASES:
            return reply
        is_fault = spellings.counts(reply, self._fresh, self.known)
        if is_fault and not self._has_outlasted_cache:
            return reply
        known, usual = self.known, await self._fall_back(send)
        if self._has_outlasted_cache and spellings.is_envelope_accepted(usual):
            # No process has a success from before the fault, so the node minds only the spelling.
            return usual
        if not spellings.counts(reply, self._fresh, known, usual.text or ""):
            return usual
        self.known = known
        return reply

    async def _fall_back(self, send: Ask) -> ProbeResult:
        """Let the usual spelling decide, for the rest of this check and until a new trial.

        A node whose callouts fail accepts only a spelling that it has verified before, and a node
        that minds letter case accepts only the configured one.
        """
        self._is_fresh_first = self._has_fresh_passed = False
        self.known = spellings.needing_trial(self.known)
        reply = self._as_configured(await send(self._usual))
        if self.known.usual_bits and spellings.is_envelope_refused(reply):
            self.known = self.known._replace(usual_bits=0)
            reply = await send(self.known.envelope)
        if spellings.is_envelope_accepted(reply):
            self.known = spellings.paused(self.known, PauseCause.REFUSED, _now())
        return reply

    def _as_configured(self, reply: ProbeResult) -> ProbeResult:
        """Undo the respelling in a reply's text, so that equal failures have equal texts."""
        text = reply.text
        for address in self.known.envelope:
            if text and "@" in address:
                text = address.join(re.split(re.escape(address), text, flags=re.IGNORECASE))
        return reply if text == reply.text else replace(reply, text=text)


def has_turn(target: Target, kind: CheckKind, fleet: Fleet | None) -> bool:
    """Return whether a target may have a trial.

    fail2ban adds up the refusals of all of a node's addresses, so one of them goes first.
    """
    if fleet is None:
        return True
    siblings = fleet.siblings(target)
    known = {
        key: check.spellings
        for key, state in siblings.items()
        if state.is_reachable and (check := state.checks.get(kind)) and not check.failure
    }
    is_first = all(key >= target.key for key in known)
    return is_first or any(each and each.is_accepted for each in known.values())


async def check_recipient(
    prober: Prober,
    state: TargetState,
    fleet: Fleet | None,
    target: Target,
    *,
    helo: str | None,
    on_verdict: Callable[[ProbeResult], None] = lambda _: None,
    transcript: Transcript | None = None,
) -> ProbeResult:
    """Run the fast check `rcpt` with `prober`. The keyword arguments are those of `probe`."""
    settings = target.settings

    async def ask(envelope: Envelope) -> ProbeResult:
        respelled = replace(target, settings=replace(settings, recipient=envelope.recipient))
        return await prober(respelled, helo=helo, on_verdict=lambda _: None)

    speller = Speller(settings.fast_envelope, state, CheckKind.FAST)
    result = await speller.ask(ask)
    if has_turn(target, CheckKind.FAST, fleet):
        result = await speller.trial(ask, settings.command_timeout_seconds, transcript) or result
    result = replace(result, spellings=speller.known)
    on_verdict(result)
    return result


def _now() -> float:
    return asyncio.get_running_loop().time()
