"""Activates a loaded configuration together with its lists, unless that loses too much."""

from collections.abc import Callable, Mapping
from contextlib import AsyncExitStack
from dataclasses import replace

from rrdns.config.files.loader import LoadResult
from rrdns.config.lists.claims import Lists
from rrdns.config.lists.losses import refusal
from rrdns.config.lists.refusals import LossError
from rrdns.config.lists.served import Served, decide
from rrdns.model.domains import DomainMap
from rrdns.model.settings import Config
from rrdns.model.sources import API
from rrdns.process.current_client import CLIENT_HAS_LEFT
from rrdns.process.threads import in_background
from rrdns.service.component import Component
from rrdns.service.lists.domain_lists import DomainLists
from rrdns.service.lists.fetched_lists import FetchedLists
from rrdns.service.publisher import Publisher
from rrdns.service.reload.accepting import NO_LOSS, Accept
from rrdns.service.reload.list_contents import (
    Content,
    NewSources,
    find_contents,
    with_moved_domains,
)

# How long a reload waits for a new source without which it would be refused. A start may include
# such a reload, and systemd allows it 90 seconds.
_NEEDED_SECONDS = 60.0


class Activation(Component):
    """Publishes each configuration with the last good content of its sources.

    - `late` names the sources for which the last reload has waited in vain.
    - `completions` are functions that features register. They add zones and records that do not
      come from files to each loaded configuration. `on_refusal` is called if the result is refused.
    """

    def __init__(
        self,
        loaded: LoadResult,
        publisher: Publisher,
        domain_lists: DomainLists,
        fetched: FetchedLists,
    ) -> None:
        self.late: set[str] = set()
        self.completions: list[Callable[[Config], Config]] = []
        self.on_refusal: list[Callable[[], None]] = []
        self._loaded: LoadResult | None = loaded
        self._publisher = publisher
        self._domain_lists = domain_lists
        self._fetched = fetched

    async def start(self, stack: AsyncExitStack) -> None:  # noqa: ARG002 - there is nothing to end
        """Activate the first configuration with the saved lists, which starts their fetches."""
        loaded, self._loaded = self._loaded, None
        if loaded is None:
            return
        if not loaded.config.intake.feeds:
            await self._domain_lists.kept_lists.forget_transferred()
        if loaded.config.sources.others:
            # `cold_start` has already compared this configuration with the last accepted one.
            await self.take_over(loaded, Accept(everything=True))
        else:
            await self._domain_lists.kept_lists.keep_files(loaded, self._domain_lists.lists)

    async def take_over(self, loaded: LoadResult, accept: Accept) -> None:
        """Activate a loaded configuration together with the lists of its sources.

        Raises LossError if it loses zones, domains or hosts that `accept` does not cover, and
        InterruptedError if the command that accepts them has ended.
        """
        new = NewSources(loaded.config, self._domain_lists, self._publisher)
        try:
            await self._take_over(loaded, accept, new)
        except LossError:
            if not (slow := self._slow()):
                raise
            # A slow new source may have the lost domains. Other changes go on meanwhile. An
            # accepted loss is not refused, so it must wait for as long as that source may take.
            await new.wait_for(slow, _NEEDED_SECONDS if accept == NO_LOSS else None)
            await self._take_over(loaded, accept, new)
        await self._domain_lists.kept_lists.keep_files(loaded, self._domain_lists.lists)

    def _slow(self) -> set[str]:
        """Return the `late` sources that are not known to fail."""
        followed = self._fetched.followed()
        return self.late - {name for name, each in followed.items() if each.state.trouble}

    async def _take_over(self, loaded: LoadResult, accept: Accept, new: NewSources) -> None:
        lists = self._domain_lists
        async with lists.changing:
            config, before = loaded.config, self._publisher.config
            fetch = new.fetch if self._fetched.first.may_take.is_set() else None
            found = await find_contents(config, before, lists.contents, lists.kept_lists, fetch)
            self.late = new.late
            if accept.fetches:
                held = self._fetched.by_digest(self._fetched.held_contents())
                found = await in_background(with_moved_domains, found, held, config, before)
            if accept != NO_LOSS and CLIENT_HAS_LEFT.get()():
                raise InterruptedError
            if self._slow() and not new.awaited:
                # A loss of the configuration counts as accepted only after the longer wait.
                accept = accept._replace(served=(), everything=False)
            contents = {name: each.domains for name, each in found.items()}
            served = await self._publish(loaded, found, accept, new.failures)
            lists.note_activated(loaded, served, contents)
            for name, content in found.items():
                if content.is_unsaved:
                    await lists.kept_lists.keep(name, content.domains, config)
            # A source without content must not later inherit the copy of a list that has moved.
            for name in {each.moved_from for each in found.values()} & lists.lists.keys():
                if name not in found:
                    await lists.kept_lists.forget(name)
            await lists.note_skipped_by_api()
            for following in self._fetched.followed().values():
                following.recheck()
                if before.profiles.keys() != config.profiles.keys():
                    # Domains that were rejected for an unknown profile may be valid now.
                    following.refresh()

    async def _publish(
        self,
        loaded: LoadResult,
        found: Mapping[str, Content],
        accept: Accept,
        failures: Mapping[str, str],
    ) -> Lists:
        """Decide what a configuration serves, and publish it; return each source's domains."""
        contents = {name: each.domains for name, each in found.items()}
        partial_lists = {name for name, each in found.items() if each.is_partial}
        if API in self._domain_lists.contents and API in contents:
            partial_lists |= self._publisher.config.unloaded & {API}
        lists: dict[str, DomainMap] = {}

        def make(active: Config) -> Config:
            before = Served(active, self._domain_lists.lists, self._domain_lists.zone_files)
            after = decide(loaded.from_files, contents, before)
            config = replace(after.config, unloaded=after.config.unloaded | partial_lists)
            for complete in self.completions:
                config = complete(config)
            after = replace(after, config=config)
            if lost := accept.uncovered(before, after, loaded.lists.keys()):
                lost += (f"{name} could not be fetched: {why}" for name, why in failures.items())
                raise LossError(refusal(loaded, lost, after))
            lists.update(after.lists)
            return config

        is_approved = accept != NO_LOSS and not accept.everything
        try:
            with self._domain_lists.approving(is_approved=is_approved):
                await self._publisher.revise(make)
        except Exception:
            for undo in self.on_refusal:
                undo()
            raise
        return lists
