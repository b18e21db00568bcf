"""The publisher: the only place where answers change.

It owns the active configuration, its index, and the table that all queries are answered from. Every
change (a verdict, an override, a reload, a domain list) leads to a new snapshot and a new table,
which replaces the old one atomically.
"""

import asyncio
import gc
import logging
import os
import threading
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from functools import partial
from typing import Protocol

from rrdns.dns.cookie import SECRET_BYTES
from rrdns.model.assessment import Assessments
from rrdns.model.index import Index, index_of
from rrdns.model.settings import Config
from rrdns.model.snapshot import Snapshot
from rrdns.process.threads import in_background
from rrdns.selection.select import NO_OVERRIDES, Overrides
from rrdns.selection.snapshot import make_snapshot
from rrdns.service.subdomains import with_subdomains, without_subdomains
from rrdns.table.compiler import compile_table
from rrdns.table.table import Table

_log = logging.getLogger("rrdns")

_COALESCE_SECONDS = 0.1
_RETRY_SECONDS = 1.0
# How long `stand_in` waits for the publish lock, which a hung event loop may be holding.
_STAND_IN_SECONDS = 1.0

_SERIALS = "the serials"

Listener = Callable[[Table, Table], None]


class Outlet(Protocol):
    """The interface of the component that answers queries from published tables."""

    def make_ready(self, table: Table) -> None:
        """Precompute data so that publishing a similar table is fast; called in any thread."""

    def publish(self, table: Table) -> None:
        """Answer all further DNS queries from this table."""


@dataclass(frozen=True)
class Inputs:
    """The callbacks through which the publisher gets the state that determines answers.

    - `assessments` and `overrides` are called for every snapshot.
    - `settle` assigns serials to a new configuration. It runs in a thread.
    - `number` assigns serials to each snapshot before it is served.
    - `sign` signs a new configuration in a thread. It may raise to refuse the configuration.
    - `signed` adds existing signatures to a snapshot, and computes no new ones.

    The last argument of `settle` and of `number` is the snapshot that is currently served.
    """

    assessments: Callable[[], Assessments] = dict
    overrides: Callable[[], Overrides] = lambda: NO_OVERRIDES
    settle: Callable[[Config, Snapshot], Config] = lambda config, _: config
    number: Callable[[Snapshot, Snapshot], Snapshot] = lambda snapshot, _: snapshot
    sign: Callable[[Config, Index, Snapshot], Snapshot] = lambda _, __, snapshot: snapshot
    signed: Callable[[Snapshot], Snapshot] = lambda snapshot: snapshot


class Publisher:
    """Owns the state that determines answers, and publishes a new table after each change.

    - `config`, `index` and `table` are the active configuration, its index and its table.
    - `seconds` is how long the last publish took.
    - `has_begun` is false until the first table is served.
    - `inputs` are the callbacks of the components that affect answers. Such a component calls
      `note_change` when its state changes.
    - `adopt` passes a new configuration to all components.

    If an input raises, its last value is used and it is retried every second, so health changes
    still reach the answers. Except for `stand_in`, use this class on one event loop only.
    """

    def __init__(
        self,
        config: Config,
        inputs: Inputs = Inputs(),
        adopt: Callable[[Config], None] = lambda _: None,
    ) -> None:
        self.config = config
        self.index = index_of(config)
        self._inputs = inputs
        self._adopt = adopt
        self._outlet: Outlet | None = None
        self.seconds = 0.0
        self._snapshot = partial(
            make_snapshot, made_up_secret=os.urandom(SECRET_BYTES), seed=os.urandom(SECRET_BYTES)
        )
        self._listeners: list[Listener] = []
        self._revising = asyncio.Lock()
        self._swapping = threading.RLock()
        self.has_begun = False
        self._changed = False
        self._pause: asyncio.TimerHandle | None = None
        self._all_published = asyncio.Event()
        self._retry: asyncio.TimerHandle | None = None
        self._trouble: str | None = None
        # The inputs that raised on their last call; their previous values are used.
        self._failing: set[str] = set()
        # The other components do not exist yet, so the first snapshot uses no inputs.
        first = self._snapshot(config, {}, index=self.index)
        self.table = compile_table(first, 0)
        self._numbered = self.table.snapshot

    def set_inputs(
        self,
        *,
        settle: Callable[[Config, Snapshot], Config] | None = None,
        number: Callable[[Snapshot, Snapshot], Snapshot] | None = None,
        sign: Callable[[Config, Index, Snapshot], Snapshot] | None = None,
        signed: Callable[[Snapshot], Snapshot] | None = None,
    ) -> None:
        """Replace the given fields of `Inputs`; a component calls this once it exists."""
        before = self._inputs
        self._inputs = replace(
            before,
            settle=settle or before.settle,
            number=number or before.number,
            sign=sign or before.sign,
            signed=signed or before.signed,
        )

    def listen(self, listener: Listener) -> None:
        """Call `listener` after each publish, with the old and the new table.

        It must not block. Its exceptions are logged and do not affect other listeners.
        """
        self._listeners.append(listener)

    def begin(self, outlet: Outlet | None = None) -> None:
        """Publish the first table to `outlet`; until then, changes are only recorded."""
        self._outlet = outlet
        self.has_begun = True
        self._publish(self.table)
        # Later collections skip what startup has created, and so take little time.
        gc.collect()
        gc.freeze()

    def note_change(self) -> None:
        """Publish a change at once, and batch further changes in the next 100 ms into one."""
        if self.has_begun and self._pause is None:
            self._publish(self.table)
            if self._pause is None:
                self._pause_for(_COALESCE_SECONDS)
        else:
            self._changed = True
            self._all_published.clear()

    def stand_in(self) -> None:
        """Publish the current health verdicts from another thread while the event loop hangs.

        Only the outlet gets the new table. The event loop publishes normally once it runs again.
        """
        if not self.has_begun or not self._swapping.acquire(timeout=_STAND_IN_SECONDS):
            return
        try:
            before = self.table
            snapshot = self._present(before.snapshot)
            if self._outlet is not None:
                self._outlet.publish(compile_table(snapshot, before.generation + 1, before))
        except Exception:
            _log.exception("event=publish_failed")
        finally:
            self._swapping.release()

    async def published(self) -> None:
        """Return when all noted changes are published."""
        await self._all_published.wait()

    async def revise(self, make: Callable[[Config], Config]) -> None:
        """Replace the active configuration with `make(config)`, and publish the result.

        `make` runs in a thread, one call at a time. If it raises, nothing changes. It sees no
        subdomain zones, which are derived from its result. All components adopt the new
        configuration before it is served.
        """
        async with self._revising:
            config, index, table = await in_background(self._prepare, make)
            self.config, self.index = config, index
            self._adopt(config)
            self._publish(table)
            gc.collect()

    def troubles(self) -> Iterable[str]:
        """Yield an error message for a failed publish, and one for each failing input."""
        if self._trouble is not None:
            yield self._trouble
        for part in sorted(self._failing):
            yield (
                f"DNS responses still reflect health checks, but {part} could not be applied: see"
                " the log"
            )

    # --- building and publishing one table ------------------------------------------------------

    def _prepare(self, make: Callable[[Config], Config]) -> tuple[Config, Index, Table]:
        before = self.table
        config = with_subdomains(make(without_subdomains(self.config)), self.config)
        config = self._inputs.settle(config, before.snapshot)
        index = index_of(config, self.index)
        snapshot = self._snapshot(
            config,
            self._inputs.assessments(),
            overrides=self._inputs.overrides(),
            previous=before.snapshot,
            index=index,
        )
        snapshot = self._inputs.sign(config, index, snapshot)
        table = compile_table(snapshot, before.generation, before)
        if self._outlet is not None:
            self._outlet.make_ready(table)
        return config, index, table

    def _present(self, like: Snapshot | None) -> Snapshot:
        """Build a snapshot from the active configuration and the inputs, reusing `like`."""
        last = self.table.snapshot
        assessments = self._read_input(
            "the checks", self._inputs.assessments, lambda: last.assessments
        )
        overrides = self._read_input(
            "the overrides", self._inputs.overrides, lambda: last.overrides
        )
        snapshot = self._snapshot(
            self.config, assessments, overrides=overrides, previous=like, index=self.index
        )
        reused = last if like is None else like
        return self._read_input(
            "the signatures",
            lambda: self._inputs.signed(snapshot),
            lambda: replace(
                snapshot,
                signed=reused.signed,
                withheld=reused.withheld,
                presignatures=reused.presignatures,
            ),
        )

    def _read_input[T](self, part: str, question: Callable[[], T], last: Callable[[], T]) -> T:
        """Return `question()`; if it raises, mark the input as failing and return `last()`."""
        try:
            value = question()
        except Exception:
            if part not in self._failing:
                _log.exception("event=publish_impaired: DNS responses do not reflect %s", part)
            self._failing.add(part)
            return last()
        if part in self._failing:
            self._failing.discard(part)
            _log.info("event=publish_unimpaired: DNS responses reflect %s again", part)
        return value

    def _publish(self, like: Table) -> None:
        """Build and publish a table for the current state, reusing unchanged entries of `like`.

        On failure the old table stays active, a retry is scheduled, and no exception is raised.
        """
        try:
            with self._swapping:
                self._swap(like)
        except Exception:
            _log.exception("event=publish_failed")
            self._trouble = "a change could not be published: see the log"
            self._changed = True
            self._all_published.clear()
            self._pause_for(_RETRY_SECONDS)
        else:
            self._trouble = None
            self._changed = False
            self._all_published.set()
            if self._failing and self._retry is None:
                loop = asyncio.get_running_loop()
                self._retry = loop.call_later(_RETRY_SECONDS, self._retry_inputs)

    def _retry_inputs(self) -> None:
        self._retry = None
        self.note_change()

    def _swap(self, like: Table) -> None:
        started = time.perf_counter()
        before = self.table
        try:
            table = self._make(like)
        except Exception:
            if self._trouble is not None:
                raise
            # The data reused from the old table may be the cause, so build from scratch.
            _log.exception("event=publish_impaired: rebuilding the whole answer table")
            table = self._make(None)
        if table.snapshot.zones is not self.config.zones:
            # Store the zones with their new serials in the configuration, so that the next snapshot
            # continues from those serials.
            self.config = replace(self.config, zones=table.snapshot.zones)
        if self._outlet is not None:
            self._outlet.publish(table)
        self.table = table
        if _SERIALS not in self._failing:
            # While assigning serials fails, keep the old snapshot as the baseline, so that the next
            # successful attempt covers all changes.
            self._numbered = table.snapshot
        self.seconds = time.perf_counter() - started
        for listener in self._listeners:
            try:
                listener(before, table)
            except Exception:
                _log.exception("event=listener_failed")

    def _make(self, like: Table | None) -> Table:
        snapshot = self._present(None if like is None else like.snapshot)
        if not self.has_begun:
            # The keys and the verdicts may not be loaded yet, and their absence is no change.
            return compile_table(snapshot, self.table.generation + 1, like)
        last = self._numbered
        numbered = self._read_input(
            _SERIALS,
            lambda: self._inputs.number(snapshot, last),
            lambda: replace(snapshot, listing=last.listing, journals=last.journals),
        )
        return compile_table(numbered, self.table.generation + 1, like)

    def _pause_for(self, seconds: float) -> None:
        if self._pause is not None:
            self._pause.cancel()
        self._pause = asyncio.get_running_loop().call_later(seconds, self._end_pause)

    def _end_pause(self) -> None:
        self._pause = None
        if self._changed:
            self.note_change()
