"""Runs the health checks of all targets, and saves their verdicts across restarts."""

import asyncio
import contextlib
import time
from collections.abc import Callable, Iterable

from rrdns.model.settings import Config
from rrdns.model.targets import TargetKey, Verdict
from rrdns.prober.spawn import CheckerProcess
from rrdns.prober.supervisor import States, Supervisor
from rrdns.selection.overrides import override_of
from rrdns.selection.select import NO_OVERRIDES, Overrides
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher
from rrdns.status.troubles import Trouble, TroubleKind
from rrdns.status.words import since_text
from rrdns.store.saver import Saver
from rrdns.store.verdicts import VerdictFile

_FIRST_ROUND_SECONDS = 5.0
# Interval for saving the times of the last checks. A changed verdict is saved sooner.
_SAVE_SECONDS = 15.0
# How long a command waits for the verdicts to be saved if the disk hangs.
_DISK_SECONDS = 5.0


class NodeChecks(Component):
    """Runs health checks on the active configuration's targets, and publishes changed verdicts.

    - `open_file` returns the file in which verdicts are saved, or None if they are not saved.
    - `stopping` is an event that ends the first round of health checks early.
    - `concurrency` limits the number of simultaneous health checks.
    - `spawn` starts the checker process.
    - `on_states` is called with each batch of new states, before they are published.
    """

    def __init__(
        self,
        publisher: Publisher,
        open_file: Callable[[], VerdictFile | None],
        stopping: asyncio.Event,
        spawn: Callable[[], CheckerProcess],
        on_states: Callable[[States], None] = lambda _: None,
    ) -> None:
        self.checks = Supervisor(spawn, self._on_verdict, on_states, publisher.stand_in)
        self.concurrency = publisher.config.probe_concurrency
        self._overrides = NO_OVERRIDES
        self._publisher = publisher
        # A changed `server.user` waits for a restart, in the checker as in the server.
        self._user = publisher.config.server.user
        self._open_file = open_file
        self._stopping = stopping
        self._has_started = False
        self._saver: Saver[States] | None = None

    async def start(self, stack: contextlib.AsyncExitStack) -> None:
        """Check all targets once; return when that is done, or after 5 seconds."""
        self._watch(is_reload=False)
        self._has_started = True
        file = self._open_file()
        if file is not None:
            self._keep_verdicts(file, stack)
        self.follow(self._overrides)
        stack.push_async_callback(self.checks.close)
        await self.checks.start()
        # A stop request must not wait for the slowest node's timeout.
        probing = asyncio.create_task(self.checks.first_round(_FIRST_ROUND_SECONDS))
        waiting = asyncio.create_task(self._stopping.wait())
        await asyncio.wait({probing, waiting}, return_when=asyncio.FIRST_COMPLETED)
        for task in (probing, waiting):
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await task

    def adopt(self, config: Config) -> None:  # noqa: ARG002 - the index of it has the targets
        """Switch the health checks to the targets of a new configuration."""
        # The lists of a start also bring a new configuration, whose nodes must not become pending.
        self._watch(is_reload=self._has_started)
        if self._overrides:
            self.follow(self._overrides)

    def follow(self, overrides: Overrides) -> None:
        """Tell the checks which targets operators have drained or forced up."""
        self._overrides = overrides
        forced: dict[TargetKey, Verdict] = {}
        for host in self._publisher.index.hosts_by_name.values() if overrides else ():
            for member in host.members:
                held = override_of(overrides, member.node, member.role)
                if held is not None and forced.get(member.target.key) is not Verdict.DOWN:
                    forced[member.target.key] = held[1].state
        self.checks.set_overrides(forced)

    async def save(self) -> str | None:
        """Wait until the current states are saved, if they ever are; return the error, or None."""
        return None if self._saver is None else await self._saver.save_within(_DISK_SECONDS)

    def troubles(self) -> Iterable[Trouble]:
        """Return the errors that prevent health checks from running; down nodes are not listed."""
        lines = list(self.checks.troubles())
        if blind := self.checks.blind:
            since = time.time() - (time.monotonic() - blind.since)
            lines.append(f"no node can be checked {since_text(since, time.time())}: {blind.why}")
        return [Trouble(TroubleKind.CHECKS, line) for line in lines]

    def _watch(self, *, is_reload: bool) -> None:
        index = self._publisher.index
        self.checks.watch(
            index.targets,
            index.used_by,
            is_reload=is_reload,
            concurrency=self.concurrency,
            user=self._user,
        )

    def _on_verdict(self) -> None:
        if self._saver is not None:
            self._saver.note_change()
        self._publisher.note_change()

    def _keep_verdicts(self, file: VerdictFile, stack: contextlib.AsyncExitStack) -> None:
        self.checks.restore(file.restore(time.monotonic(), time.time()))
        self._saver = Saver(
            file.path,
            lambda: self.checks.states.copy(),
            lambda states: file.save(states, time.monotonic(), time.time()),
            regular_seconds=_SAVE_SECONDS,
        )
        self._saver.start(stack)
