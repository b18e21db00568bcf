"""Runs the checks of some targets once, outside the server, for `rrdns probe` and `rrdns doctor`.

The server's own functions judge the results. The final state is the one that the server would
reach if the node went on replying in the same way.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple

from rrdns.health.state import TargetState, next_seconds, step
from rrdns.health.watched import WatchedTarget
from rrdns.health.witnesses import OtherNodes
from rrdns.model.targets import CheckKind, ProbeResult, Target, Verdict
from rrdns.prober.agent_check import check_agent
from rrdns.prober.certificate_check import probe_hosts
from rrdns.prober.command_check import CommandRunner, check_command
from rrdns.prober.helo_name import full_host_name
from rrdns.prober.probe import Transcript, TranscriptLine
from rrdns.prober.transaction_check import check_transaction

_TARGETS_AT_ONCE: Final = 100


class CheckRun(NamedTuple):
    """The outcome and the transcript of one check."""

    kind: CheckKind
    result: ProbeResult
    transcript: Transcript

    @property
    def has_failed(self) -> bool:
        """Whether the node failed the check, or the fast check did not get through."""
        return not self.result.ok if self.kind is CheckKind.FAST else self.result.reason.is_failure


class Outcome(NamedTuple):
    """The checks that ran for one target, and the state that they lead to."""

    runs: list[CheckRun]
    state: TargetState


async def run_once(
    wanted: Sequence[Target], nodes: Mapping[Target, str], states: Mapping[Target, TargetState]
) -> list[Outcome]:
    """Check the `wanted` targets; `nodes` and `states` have all targets, also for comparison."""
    round_ = _Round(nodes, states, await asyncio.to_thread(full_host_name))
    await round_.check(wanted, round_.all_checks)
    if round_.uncompared:
        # A server knows the other nodes from its earlier checks. Without one, check them first.
        suspects = list(round_.uncompared)
        others = [target for target in nodes if target.settings.transaction]
        await round_.check([each for each in others if each not in round_.runs], round_.smtp_checks)
        round_.knows_others = True
        await round_.check(suspects, round_.transaction)
    return [Outcome(list(round_.runs[each].values()), round_.states[each]) for each in wanted]


def _settled(state: TargetState, runs: Iterable[CheckRun], target: Target) -> TargetState:
    """Return a target's state after each result has come often enough to change its verdict."""
    settings = target.settings
    for run in runs:
        for _ in range(max(2, settings.fall, settings.rise)):
            state = step(state, run.kind, run.result, time.monotonic(), settings)
    return state


class _Round:
    """One round of checks. `uncompared` needed other nodes before it `knows_others`."""

    def __init__(
        self, nodes: Mapping[Target, str], states: Mapping[Target, TargetState], helo: str | None
    ) -> None:
        self.runs: dict[Target, dict[CheckKind, CheckRun]] = {}
        self.states = dict(states)
        self.uncompared: set[Target] = set()
        self.knows_others = any(state.fast.last for state in states.values())
        self._nodes = nodes
        self._before = states
        self._helo = helo
        self._runner = CommandRunner()
        self._at_once = asyncio.Semaphore(_TARGETS_AT_ONCE)

    async def check(
        self, targets: Sequence[Target], checks: Callable[[Target], Awaitable[None]]
    ) -> None:
        async def limited(target: Target) -> None:
            async with self._at_once:
                self.runs.setdefault(target, {})
                await checks(target)

        await asyncio.gather(*map(limited, targets))

    async def all_checks(self, target: Target) -> None:
        await self.smtp_checks(target)
        if target.settings.agent:
            await self._run(target, CheckKind.AGENT, partial(check_agent, target))
        if target.settings.command:
            await self._run(target, CheckKind.COMMAND, partial(check_command, target, self._runner))

    async def smtp_checks(self, target: Target) -> None:
        def fast_check(lines: Transcript) -> Awaitable[ProbeResult]:
            return probe_hosts(target, helo=self._helo, transcript=lines)

        if CheckKind.FAST in target.settings.intervals:
            await self._run(target, CheckKind.FAST, fast_check)
        fast = self.states[target].fast
        if target.settings.transaction and fast.verdict is not Verdict.DOWN and not fast.is_local:
            await self.transaction(target)

    async def transaction(self, target: Target) -> None:
        await self._run(target, CheckKind.TRANSACTION, partial(self._confirmed, target))

    async def _confirmed(self, target: Target, lines: Transcript) -> ProbeResult:
        """Run the transaction, and repeat a first failure: postscreen defers a client once."""
        kind, state, settings = CheckKind.TRANSACTION, self._before[target], target.settings
        others = partial(self._other_nodes, target)
        result = await check_transaction(target, state, self._helo, others, lines)
        state = step(state, kind, result, time.monotonic(), settings)
        is_unconfirmed = result.reason.is_failure and state.checks[kind].is_confirming
        # A rejection is not repeated, because fail2ban adds it to those of the server's checks.
        if not is_unconfirmed or result.is_rejection:
            return result
        await asyncio.sleep(next_seconds(state, kind, settings))
        lines.append(TranscriptLine(0.0, "*", "second try, to confirm the failure"))
        return await check_transaction(target, state, self._helo, others, lines)

    async def _run(
        self, target: Target, kind: CheckKind, check: Callable[[Transcript], Awaitable[ProbeResult]]
    ) -> None:
        lines: Transcript = []
        self.runs[target][kind] = CheckRun(kind, await check(lines), lines)
        self.states[target] = _settled(self._before[target], self.runs[target].values(), target)

    def _other_nodes(self, target: Target) -> OtherNodes:
        if not self.knows_others:
            self.uncompared.add(target)
            return {}
        everyone = {
            each: WatchedTarget(each, node, self.states[each], 0.0)
            for each, node in self._nodes.items()
        }
        return everyone[target].other_nodes(everyone.values())
