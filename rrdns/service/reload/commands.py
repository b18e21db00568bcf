"""The steps of `rrdns reload`, with or without `--accept`, and of SIGHUP: files, then fetches."""

import asyncio
import time
from collections.abc import Callable, Collection, Container, Iterator, Mapping
from dataclasses import replace
from typing import NamedTuple, Protocol

from rrdns.config.lists.losses import losses
from rrdns.config.lists.served import Served
from rrdns.config.lists.shrinking import why_held_back
from rrdns.model.domain_changes import Changes
from rrdns.model.sources import SourceState, held_back_line
from rrdns.process.current_client import CLIENT_HAS_LEFT
from rrdns.process.threads import in_background
from rrdns.service.lists.domain_lists import DomainLists
from rrdns.service.lists.fetched_lists import FetchedLists
from rrdns.service.reload.activation import Activation
from rrdns.service.reload.reloads import Reloads
from rrdns.status.view import ReloadResult
lazy from rrdns.features.domain_sources.polling import ListSource

# How long a reload waits for the sources. Other reloads do not wait meanwhile.
_FETCH_SECONDS = 3.0


class _SavedCopy(Protocol):
    """The methods of `AcceptedConfiguration`, which imports this package."""

    async def saved(self) -> None: ...

    async def save_now(self) -> list[str]: ...


class _Start(NamedTuple):
    """The monotonic time at which a command began, and what was served and fetched then."""

    time: float
    served: Served
    followed: Container[str]


class OperatorReloads:
    """Reloads the files, and then fetches the lists. Other reloads do not wait for a fetch."""

    def __init__(
        self,
        reloads: Reloads,
        domain_lists: DomainLists,
        fetched: FetchedLists,
        activation: Activation,
        accepted: _SavedCopy,
        peers_advice: Callable[[], list[str]],
    ) -> None:
        self._reloads = reloads
        self._lists = domain_lists
        self._fetched = fetched
        self._activation = activation
        self._accepted = accepted
        self._peers_advice = peers_advice

    async def reload(self) -> ReloadResult:
        """Load the configuration again; a refused one changes nothing."""
        start = self._start()
        done = await self._reloads.reload()
        await self._accepted.saved()
        return await self._with_fetches(done, start)

    async def accept(self) -> ReloadResult:
        """Reload, and apply the losses that the rules of `accepting.py` allow."""
        start, fetched = self._start(), self._fetched
        shown, accept = fetched.shown_fetches(), self._reloads.as_shown()
        failed, held = [], {*self._reloads.shown.held_lists, *fetched.held_fetches()}
        if shown and (accept.files or accept.served):
            # Wait before any loss is applied, but not for a source that is being removed.
            staying = shown.keys() & await self._reloads.next_sources()
            answered = await fetched.refetch(staying, start.time)
            failed = [source for source in answered if not answered[source]]
            if CLIENT_HAS_LEFT.get()():
                return ReloadResult(["the command was interrupted"], refused=True)
        done = await self._reloads.reload(accept)
        if shown and not done.refused:
            # This waits for a source again only if the reload has changed how it is read.
            answered = await fetched.refetch(shown, start.time, failed)
            done = await fetched.accept_fetches(shown, answered, done)
        warnings = [*done.warnings, *await self._accepted.save_now()]
        advice = self._peers_advice() if done.changes and not done.held_back else []
        if advice:
            is_loss = await in_background(_needs_accept, start.served, self._lists.served(), held)
            warnings += advice if is_loss else []
        return await self._with_fetches(replace(done, warnings=warnings), start, shown)

    def _start(self) -> _Start:
        return _Start(time.monotonic(), self._lists.served(), self._fetched.followed())

    async def _with_fetches(
        self, done: ReloadResult, start: _Start, fetched_digests: Container[str] = ()
    ) -> ReloadResult:
        """Fetch the lists that the command has not fetched yet, and add the outcome to `done`."""
        due = {
            name: each
            for name, each in self._fetched.followed().items()
            if each.source.digest not in fetched_digests
        }
        if done.refused or not due:
            return done
        warnings = await _fetch_again(due.values(), start.time, self._activation.late)
        found = await self._lists.changes_since(start.served)
        # The reload itself has reported the domains of the sources that it added.
        changes = [line for name, line in found.items() if name in due and name in start.followed]
        return replace(
            done, changes=[*done.changes, *changes], warnings=[*done.warnings, *warnings]
        )


def _needs_accept(before: Served, after: Served, held: Container[str]) -> bool:
    """Return whether a plain reload might have refused this change, or held back a list."""
    # A list that ends badly is held back at any percentage, and may have been `held` for any loss.
    holds = (
        why_held_back(old, new, max_shrink=0) or (name in held and Changes.between(old, new).drop)
        for name, old in before.lists.items()
        if (new := after.lists.get(name)) is not None
    )
    return any(holds) or bool(losses(before, after))


async def _fetch_again(
    sources: Collection[ListSource], since: float, awaited: Container[str]
) -> list[str]:
    """Fetch these lists now; return a warning for each that is late or has failed.

    `since` is the monotonic time at which the reload began. It does not wait again for the sources
    that it has `awaited` in vain.
    """
    tasks = {asyncio.create_task(each.refetch(since)): each for each in sources}
    others = [task for task, each in tasks.items() if each.source.name not in awaited]
    await asyncio.wait(others or tasks, timeout=_FETCH_SECONDS if others else 0)
    warnings = []
    for task, each in tasks.items():
        name, state = each.source.name, each.state
        if not task.done():
            # This ends only the wait. The fetch goes on.
            task.cancel()
            warnings.append(f"{name} is still being read: its list is applied afterwards")
        elif not task.result() and state.trouble:
            warnings.append(f"{name} could not be fetched: {state.trouble}")
    return warnings


def held_back(sources: Mapping[str, SourceState], reported: Container[str]) -> Iterator[str]:
    """Yield a warning for each source that is held back, unless an error has `reported` that."""
    for name, state in sources.items():
        if state.held_back and name not in reported:
            yield held_back_line(name, state.held_back)
