"""Schedules the slow health checks: transaction, agent and command.

Each kind has its own pacer with its own limit, so that no kind can hold up another.
"""

import asyncio
import logging
import random
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from rrdns.health.combined import next_slow_seconds
from rrdns.health.lateness import excuses
from rrdns.health.transaction import PHASES, judge_transaction
from rrdns.health.watched import WatchedTarget, is_probed
from rrdns.model.targets import (
    Caution,
    CheckKind,
    Outcome,
    ProbeResult,
    Reason,
    TargetKey,
    TransactionSettings,
    Verdict,
)
from rrdns.prober.command_check import CommandRunner
from rrdns.prober.pacer import Pacer, Run
from rrdns.prober.slow_probes import probe_agent, probe_command, probe_transaction

logger = logging.getLogger("rrdns.health")

MAX_COMMANDS: Final = 16
# The next probe starts between these fractions of the interval, which leaves time for a slow reply.
_EARLIEST: Final = 0.85
_LATEST: Final = 0.95
# The minimum time between transactions to a node whose fast check is flapping.
_MIN_GAP_SECONDS: Final = 10.0
# When a transaction times out, this many other nodes are probed for comparison. If they are slow
# too, the node stays up and its timeout is multiplied by _PATIENCE.
_COMPARED_NODES: Final = 3
_PATIENCE: Final = 5
_SLOW_TEXT: Final = (
    "other nodes are slow too: check whether a DNS block list or a shared scanner is slow"
)


class SlowChecks:
    """Runs the slow checks of the targets in `watched`, and passes each outcome to `on_outcome`.

    Use from one event loop only.

    - `is_late` returns whether an event loop stall may have caused a run to time out.
    - `own_name` returns the default EHLO name.
    - `clock` is the clock of the event loop.
    """

    def __init__(
        self,
        watched: Mapping[TargetKey, WatchedTarget],
        on_outcome: Callable[[TargetKey, CheckKind, Outcome], None],
        *,
        is_late: Callable[[], bool],
        own_name: Callable[[], str | None],
        concurrency: int,
        clock: Callable[[], float],
    ) -> None:
        self._watched = watched
        self._on_outcome = on_outcome
        self._is_late = is_late
        self._own_name = own_name
        self._clock = clock
        self._random = random.Random()  # noqa: S311 - spreads load, guards nothing
        self._runner = CommandRunner(MAX_COMMANDS)
        self._transaction_started: dict[TargetKey, float] = {}
        self._pacers = {
            kind: Pacer(work, partial(self._ended, kind), concurrency=limit, clock=clock)
            for kind, work, limit in (
                (CheckKind.TRANSACTION, self._check_transaction, concurrency),
                (CheckKind.AGENT, self._check_agent, concurrency),
                (CheckKind.COMMAND, self._check_command, MAX_COMMANDS),
            )
        }

    def set_concurrency(self, concurrency: int) -> None:
        """Limit the running transactions, and separately the connections to agents."""
        self._pacers[CheckKind.TRANSACTION].set_concurrency(concurrency)
        self._pacers[CheckKind.AGENT].set_concurrency(concurrency)

    def start(self, key: TargetKey, at: float) -> None:
        """Schedule the first run of each of a target's slow checks."""
        target = self._watched[key].target
        for kind, interval in target.settings.slow_checks.items():
            # The first transaction normally follows the first success of the fast check.
            waits = kind is CheckKind.TRANSACTION and is_probed(target)
            self._pacers[kind].plan(key, at + interval if waits else at)

    def stop(self, key: TargetKey) -> None:
        """Cancel the scheduled and the running slow checks of a target."""
        self._transaction_started.pop(key, None)
        for pacer in self._pacers.values():
            pacer.give_up(key)

    def note_fast_success(self, key: TargetKey, *, was_down: bool) -> None:
        """Schedule a transaction for a new or recovering target that passed the fast check.

        Its SMTP server may be up while its content filter is not yet running.
        """
        started = self._transaction_started.get(key)
        if started is None:
            self._pacers[CheckKind.TRANSACTION].plan(key, self._clock(), urgent=True)
        elif was_down and not self._pacers[CheckKind.TRANSACTION].is_running(key):
            interval = self._watched[key].target.settings.slow_checks[CheckKind.TRANSACTION]
            at = max(self._clock(), started + min(interval, _MIN_GAP_SECONDS))
            self._pacers[CheckKind.TRANSACTION].plan(key, at, urgent=True)

    async def close(self) -> None:
        """Stop all probes and wait until they have ended."""
        await asyncio.gather(*(pacer.close() for pacer in self._pacers.values()))

    def _ended(self, kind: CheckKind, run: Run, error: BaseException | None) -> None:
        watched = self._watched[run.key]
        if error is not None:
            logger.error("event=probe_error %s kind=%s", watched.words, kind, exc_info=error)
        settings, pacer, now = watched.target.settings, self._pacers[kind], self._clock()
        pace = next_slow_seconds(watched.state, kind, settings)
        at = run.started + pace * _LATEST
        if at > now:
            earliest = max(now, run.started + pace * _EARLIEST)
            at = pacer.agenda.place(earliest, at, self._random.random())
        pacer.plan(run.key, max(at, now), urgent=pace < settings.slow_checks[kind])

    async def _check_agent(self, run: Run) -> None:
        target = self._watched[run.key].target
        assert target.settings.agent is not None  # noqa: S101 - planned only then
        outcome = await probe_agent(target, target.settings.agent)
        self._report(run, CheckKind.AGENT, outcome)

    async def _check_command(self, run: Run) -> None:
        target = self._watched[run.key].target
        assert target.settings.command is not None  # noqa: S101 - planned only then
        outcome = await probe_command(target, target.settings.command, self._runner)
        self._report(run, CheckKind.COMMAND, outcome)

    def _report(self, run: Run, kind: CheckKind, outcome: Outcome) -> None:
        if not run.given_up:
            self._on_outcome(run.key, kind, outcome)

    async def _check_transaction(self, run: Run) -> None:
        kind, watched = CheckKind.TRANSACTION, self._watched[run.key]
        state, settings = watched.state, watched.target.settings.transaction
        assert settings is not None  # noqa: S101 - planned only then
        if state.fast_verdict is Verdict.DOWN and not state.successes:
            return
        self._transaction_started[run.key] = run.started
        is_patient = state.slow[kind].caution is Caution.SLOW
        timeout = settings.timeout_seconds * (_PATIENCE if is_patient else 1)
        result = await self._transact(watched, replace(settings, timeout_seconds=timeout))
        if excuses(result) and self._is_late():
            return
        fast_check = watched.target.settings.check
        outcome = judge_transaction(result, settings, fast_check, state.refused_samples)
        if is_patient:
            if result.ok and outcome.caution is None and _is_slow(result, settings):
                outcome = Outcome(result, Caution.SLOW, _SLOW_TEXT)
        elif outcome.result.reason is Reason.STALLS and await self._are_others_slow(watched):
            outcome = Outcome(replace(result, reason=Reason.INCONCLUSIVE), Caution.SLOW, _SLOW_TEXT)
        self._report(run, kind, outcome)

    async def _transact(self, watched: WatchedTarget, settings: TransactionSettings) -> ProbeResult:
        helo = watched.target.settings.helo or self._own_name()
        return await probe_transaction(watched.target, settings, helo)

    async def _are_others_slow(self, stalled: WatchedTarget) -> bool:
        """Return whether other nodes in rotation delay a transaction too, as with a slow DNSBL."""
        others = {
            other.node: (other, settings)
            for other in self._watched.values()
            if other.node != stalled.node
            and other.state.verdict is Verdict.UP
            and (settings := other.target.settings.transaction)
            and not settings.is_implicit
        }
        chosen = self._random.sample(list(others.values()), min(len(others), _COMPARED_NODES))
        probes = [asyncio.create_task(self._delays(*other)) for other in chosen]
        try:
            for finished in asyncio.as_completed(probes):
                if not await finished:
                    return False
        finally:
            for task in probes:
                task.cancel()
        return bool(probes)

    async def _delays(self, watched: WatchedTarget, settings: TransactionSettings) -> bool:
        return _is_slow(await self._transact(watched, settings), settings)


def _is_slow(result: ProbeResult, settings: TransactionSettings) -> bool:
    return any(result.seconds.get(phase, 0.0) > settings.timeout_seconds / 2 for phase in PHASES)
