"""Precomputes signatures for the domains of signed profiles, in the background."""

import asyncio
import logging
import time
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import AsyncExitStack
from functools import partial
from itertools import chain, islice

from rrdns.features.dnssec.changes import has_lost_its_key
from rrdns.features.dnssec.model import Signed
from rrdns.features.dnssec.presignature_store import PresignatureFile
from rrdns.features.dnssec.presigner import Task
from rrdns.features.dnssec.service import Signing
from rrdns.features.dnssec.zones import Holder
from rrdns.model.abridged import abridged
from rrdns.model.domains import have_same_blocks, newer_domains
from rrdns.model.names import Name, to_text
from rrdns.model.presignatures import NO_PRESIGNATURES, Presignatures
from rrdns.model.shards import differing
from rrdns.process.memory import give_back_free_pages
from rrdns.process.threads import in_background
from rrdns.process.worker_process import WorkerProcess
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher
from rrdns.service.state_directory import StateDirectory
from rrdns.store.saver import BackgroundSaver
from rrdns.table.table import Table

_log = logging.getLogger("rrdns")

# Background signing uses at most this share of a CPU core. A subprocess signs the domains in
# batches; starting it costs as much as signing half a batch.
_SHARE = 0.44
_PIECE = 1024
# Publishing new signatures copies all existing ones. To limit that cost, wait until the new ones
# amount to this fraction (1/n) of the existing ones.
_GROWTH = 8
# The state file is rewritten once this fraction (1/n) of the precomputed signatures is unsaved.
_LACKING = 100
_HOUR = 3600
_RETRY_SECONDS = 60
_SHOWN = 10


class PresigningService(Component):
    """Owns the precomputed signatures of the filtered domains.

    `pending` counts, for each profile, the domains that have no precomputed signatures yet. It is
    empty until the domains have been counted once.
    """

    def __init__(
        self, publisher: Publisher, signing: Signing, state_directory: StateDirectory
    ) -> None:
        self.pending: dict[str, int] = {}
        self._publisher = publisher
        self._signing = signing
        self._state_directory = state_directory
        self._presignatures = NO_PRESIGNATURES
        # The period in which the precomputed signatures may be used. They are rechecked long before
        # they expire.
        self._from, self._until = 0.0, 0.0
        self._unsaved = 0
        self._saver: BackgroundSaver | None = None
        self._used: tuple[Presignatures, object, Presignatures] = (
            NO_PRESIGNATURES,
            None,
            NO_PRESIGNATURES,
        )
        self._wake = asyncio.Event()
        self._is_all_due = False
        self._changed: dict[Name, None] = {}
        self._worker = WorkerProcess()
        publisher.listen(self._on_publish)

    async def start(self, stack: AsyncExitStack) -> None:
        """Load the saved signatures, and start computing the missing ones."""
        config, now = self._publisher.config, time.time()
        self._from, self._until = now, now + min(_HOUR, config.dnssec.refresh_seconds / 2)
        file = self._state_directory.file(PresignatureFile)
        if file is not None:
            if config.signed:
                self._presignatures = await asyncio.to_thread(file.load, int(self._until))
            self._saver = BackgroundSaver(
                file.path, lambda: partial(_save, file, self._presignatures)
            )
            self._saver.start(stack)
        task = asyncio.create_task(self._keep_presigning(), name="presigning")
        stack.callback(self._worker.close)
        stack.callback(task.cancel)

    def usable(self, signed: Mapping[Holder, Signed]) -> Presignatures:
        """Return the precomputed signatures valid for these signing settings. Thread-safe."""
        presignatures = self._presignatures
        if not presignatures or not self._from <= time.time() < self._until:
            return NO_PRESIGNATURES
        known, by, usable = self._used
        if known is not presignatures or by is not signed:
            # Exclude the domains that have their own NSEC chain: the profile's does not fit them.
            usable = presignatures.changed({}, [name for name in signed if isinstance(name, bytes)])
            self._used = presignatures, signed, usable
        return usable

    def _on_publish(self, before: Table, now: Table) -> None:
        old, new = before.snapshot, now.snapshot
        is_like = old.signed is new.signed and not any(
            name in new.signed for name in differing(old.profiles, new.profiles)
        )
        if is_like and old.domains is new.domains:
            return
        if is_like and have_same_blocks(old.domains, new.domains):
            changed = dict.fromkeys(
                differing(newer_domains(old.domains), newer_domains(new.domains))
            )
            _log_unsigned(
                [
                    name
                    for name in changed
                    if name in new.domains and has_lost_its_key(name, old, new)
                ]
            )
            self._changed |= changed
        else:
            self._is_all_due = True
        self._wake.set()

    async def _keep_presigning(self) -> None:
        while True:
            await self._wake.wait()
            self._wake.clear()
            try:
                await self._presign()
            except Exception:
                _log.exception("event=sealing_failed")
                self._signing.failures += 1
                self._is_all_due = True
                self._wake.set()
                await asyncio.sleep(_RETRY_SECONDS)

    async def _presign(self) -> None:
        """Compute the missing signatures, starting with the domains that have been queried."""
        snapshot, now = self._publisher.table.snapshot, time.time()
        if not any(name in snapshot.signed for name in snapshot.profiles):
            # During the start, a domain list may have been published before the keys were read.
            if self._publisher.has_begun:
                self._presignatures, self.pending = NO_PRESIGNATURES, {}
            return
        is_all, self._is_all_due = self._is_all_due, False
        task = await in_background(Task, snapshot)
        rest: Iterator[Name] = iter(())
        if is_all:
            self.pending = await in_background(self._count, task)
            rest = task.missing(task.domains, lambda: self._presignatures)
        made: dict[Name, bytes] = {}
        # A newer configuration ends this loop; the signatures computed so far are kept.
        while not self._is_all_due:
            changed, self._changed = self._changed, {}
            if changed:
                # Refresh the task's domain list, because the current snapshot may have new domains.
                task.domains = self._publisher.table.snapshot.domains
                rest = chain(task.missing(changed, lambda: self._presignatures), rest)
            rest_seconds = await in_background(self._presign_some, task, rest, made)
            if rest_seconds is None:
                break
            if len(made) * _GROWTH > len(self._presignatures):
                await self._change(made)
                made = {}
            await asyncio.sleep(rest_seconds)
        await in_background(self._worker.close)
        await self._change(made)
        if is_all and not self._is_all_due:
            await self._finish(task, now)

    def _count(self, task: Task) -> dict[str, int]:
        missing = task.missing(task.domains, lambda: self._presignatures)
        found = Counter(task.domains[name].name for name in missing)
        return {name: found[name] for name in task.presigners}

    def _presign_some(
        self, task: Task, names: Iterator[Name], made: dict[Name, bytes]
    ) -> float | None:
        """Sign the next batch into `made`; return the seconds to pause, or None when finished."""
        started, started_at = time.thread_time(), time.monotonic()
        worker_seconds = self._worker.used_seconds
        queried = task.take_queried()
        due = [*task.missing(queried, lambda: self._presignatures), *islice(names, _PIECE)]
        if not due:
            return None
        new = {name: queried.get(name) for name in due if name not in made}
        missing = [name for name, presignature in new.items() if presignature is None]
        if len(missing) < _PIECE // 2:
            made |= {name: task.presignature(name) for name in missing}
        else:
            made |= task.presign_all(missing, self._worker.call)
        made |= {
            name: presignature for name, presignature in new.items() if presignature is not None
        }
        for name in new:
            profile = task.domains[name].name
            self.pending[profile] = max(self.pending.get(profile, 0) - 1, 0)
        used = time.thread_time() - started + self._worker.used_seconds - worker_seconds
        # Do not count signatures that were already computed on demand for a query.
        used *= len(new) / max(len(missing), 1)
        return max(used / _SHARE - (time.monotonic() - started_at), 0.0)

    async def _change(self, put: Mapping[Name, bytes], drop: Collection[Name] = ()) -> None:
        """Publish new precomputed signatures."""
        if put or drop:
            self._presignatures = await in_background(self._presignatures.changed, put, drop)
            self._unsaved += len(put) + len(drop)
            self._publisher.note_change()

    async def _finish(self, task: Task, checked_at: float) -> None:
        """Record that all domains have current signatures, and save them for a restart."""
        self._from = checked_at
        self._until = checked_at + self._publisher.config.dnssec.refresh_seconds / 2
        await self._change({}, await in_background(task.useless, self._presignatures))
        if self._saver is not None and self._unsaved * _LACKING > len(self._presignatures):
            self._unsaved = 0
            self._saver.note_change()


def _save(file: PresignatureFile, presignatures: Presignatures) -> None:
    file.save(presignatures)
    give_back_free_pages()


def _log_unsigned(names: Sequence[Name]) -> None:
    if names:
        _log.warning(
            "event=domains_changed_key count=%d: these domains fail DNSSEC validation while the"
            " parent has the old DS: %s",
            len(names),
            abridged([to_text(name) for name in names[:_SHOWN]], _SHOWN, len(names)),
        )
