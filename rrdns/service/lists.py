"""Merges the domain lists of all sources into the set of domains that is served.

All changes to that set are serialized here: reloads, fetched lists and API requests. A change is
acknowledged only after it is saved and served.
"""

import asyncio
import logging
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import AsyncExitStack, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from rrdns.config.files.loader import LoadResult
from rrdns.config.lists.claims import Lists, contested, fitted, followed
from rrdns.config.lists.list_log import change_text, has_many_changes, read_list, whole_text
from rrdns.config.lists.name_validation import note_contested, read_texts
from rrdns.config.lists.reserved_names import taken_by
from rrdns.config.lists.shrinking import lost, why_held_back
from rrdns.model.domain_changes import Changes, rebased
from rrdns.model.domains import NO_DOMAINS, DomainMap, have_same_blocks
from rrdns.model.errors import ConfigError
from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.model.sources import API, Source, SourceState
from rrdns.process.threads import in_background
from rrdns.service.component import Component
from rrdns.service.first_fetch import FirstLists
from rrdns.service.publisher import Publisher
from rrdns.service.saved_lists import SavedLists
from rrdns.store.lists import ListFiles

if TYPE_CHECKING:
    from rrdns.features.domain_sources.fetcher import Texts
    from rrdns.features.domain_sources.polling import ListSource

_log = logging.getLogger("rrdns.sources")

# How long a reload waits for a new source's first list, so that its domains are served at once.
_FIRST_SECONDS = 5.0
# The interval for retrying failed writes of lists.
_AGAIN_SECONDS = 5.0
# The interval for saving when each list was last confirmed by its source.
_NOTE_SECONDS = 60.0


class _UsableList(NamedTuple):
    """A source's list without the domains that a configuration cannot use.

    - `left_out` is the number of unusable domains.
    - `late` is the complete list if its file has to be rewritten, and None otherwise.
    - `text` is the list as it is saved, including the unusable domains.
    """

    domains: DomainMap
    left_out: int = 0
    late: DomainMap | None = None
    text: bytes | None = None


class DomainLists(Component):
    """Owns the domain lists of all sources.

    - `lists` maps each source's name to its list, in order of precedence.
    - `held_files` maps each domain file whose new content is held back to the reason. The last good
      list of such a file stays active.
    - `completions` are functions that features register. They add zones and records that do not
      come from files to each loaded configuration.
    - `files` returns the on-disk store for lists, or None.
    - `is_saving_optional` is passed to `SavedLists`.
    """

    def __init__(
        self,
        loaded: LoadResult,
        publisher: Publisher,
        files: Callable[[], ListFiles | None],
        is_saving_optional: Callable[[], bool] = lambda: False,
    ) -> None:
        self.lists: Lists = loaded.lists
        self.changing = asyncio.Lock()
        self.completions: list[Callable[[Config], Config]] = []
        self._loaded: LoadResult | None = loaded
        self.held_files = loaded.held_back
        self._held_since = time.time()
        self._publisher = publisher
        self._make_files = files
        self._is_saving_optional = is_saving_optional
        self.kept_lists = SavedLists(None)
        self._following: dict[str, ListSource] = {}
        self._held: dict[str, DomainMap] = {}
        # The number of domains added through the API that this configuration cannot serve.
        self.left_out = 0
        self.first = FirstLists(self._following)

    async def start(self, stack: AsyncExitStack) -> None:
        """Activate the saved lists and start fetching new ones; `self.first` awaits the fetches."""
        self.kept_lists = SavedLists(self._make_files(), self._reread_api, self._is_saving_optional)
        stack.push_async_callback(self._close)
        for work in (self._note_good, self._keep_again):
            task = asyncio.create_task(work(), name=work.__name__)
            stack.callback(task.cancel)
        loaded, self._loaded = self._loaded, None
        if loaded is None:
            return
        if loaded.config.sources.others:
            await self.take_over(loaded, accept=True)
        else:
            await self.kept_lists.keep_files(loaded, self.lists)

    async def _close(self) -> None:
        for following in self._following.values():
            following.close()
        if not self.changing.locked():
            await self._keep_late()
        await self.kept_lists.note_good(self._good_at())

    async def _note_good(self) -> None:
        while True:
            await asyncio.sleep(_NOTE_SECONDS)
            await self.kept_lists.note_good(self._good_at())

    async def _keep_again(self) -> None:
        while True:
            await asyncio.sleep(_AGAIN_SECONDS)
            await self._keep_late()

    async def _keep_late(self) -> None:
        async with self.changing:
            await self.kept_lists.keep_again(self.lists, self._publisher.config)

    async def _reread_api(self) -> None:
        """Reload the API's list after its file was repaired or restored; rewrite a removed file."""
        async with self.changing:
            config, was_unreadable = self._publisher.config, self.kept_lists.is_api_unreadable
            source = next((each for each in config.sources.others if each.name == API), None)
            text = await self.kept_lists.text(API, config)
            if source is None:
                return
            if text is not None:
                if not was_unreadable:
                    # An older backup must not remove domains that were acknowledged since.
                    active_text = await in_background(change_text, self.lists[API], ())
                    text = text[: text.rfind(b"\n") + 1] + active_text
                restored = await self._from_text(source, config, text, is_late=False)
                await self.enter({**self.lists, API: restored.domains})
                self._note_left_out(restored)
            await self.kept_lists.keep(API, self.lists[API], config)

    def _note_left_out(self, api_list: _UsableList) -> None:
        self.left_out = api_list.left_out
        self.kept_lists.retain_api_text(api_list.text)

    def _good_at(self) -> dict[str, float]:
        states = {name: following.state for name, following in self._following.items()}
        return {name: state.good_at for name, state in states.items() if state.good_at}

    def adopt(self, config: Config) -> None:
        """Start fetching the domain sources of this configuration, and stop fetching all others."""
        if not config.sources.others and not self._following:
            return
        from rrdns.features.domain_sources.config import ApiDomains
        from rrdns.features.domain_sources.polling import ListSource

        wanted = {
            source.name: source
            for source in config.sources.others
            if not isinstance(source.origin, ApiDomains)
        }
        for name, following in list(self._following.items()):
            if wanted.get(name) != following.source:
                following.close()
                del self._following[name]
                self._held.pop(name, None)
        for name, source in wanted.items():
            if name not in self._following:
                good_at = self.kept_lists.good_at(name) or time.time()
                self._following[name] = ListSource(source, good_at, self._take, self._take_some)

    def states(self) -> dict[str, SourceState]:
        """Return the state of each source's list, by its name."""
        states = {}
        for name, domains in self.lists.items():
            following = self._following.get(name)
            state = SourceState() if following is None else following.state
            if name in self.held_files:
                state = SourceState(good_at=self._held_since, held_back=self.held_files[name])
            if name == API and self.left_out:
                why = "the domain is also configured as a zone, or its profile was removed"
                state = replace(state, odd=self.left_out, first_odd=why)
            states[name] = replace(state, domains=len(domains))
        return states

    # --- activating a configuration and its domain files ----------------------------------------

    async def take_over(self, loaded: LoadResult, *, accept: bool) -> None:
        """Activate a loaded configuration together with the lists of its sources.

        Raises ConfigError if too many zones or domains would be lost, unless `accept` is true.
        """
        async with self.changing:
            config = loaded.config
            lists = await in_background(self._rebased_files, loaded)
            others = config.sources.others
            former = await self._former_lists(others)
            usable = await asyncio.gather(
                *(self._list_for(source, config, former.get(source.name)) for source in others)
            )
            lists |= {
                source.name: each.domains for source, each in zip(others, usable, strict=True)
            }

            def make(before: Config) -> Config:
                domains = fitted(DomainMap.of(before.domains), config.profiles, ())
                merged = replace(config, domains=followed(domains, self.lists, lists))
                for complete in self.completions:
                    merged = complete(merged)
                if not accept and (problems := lost(before, merged)):
                    raise ConfigError(problems)
                return merged

            profiles = self._publisher.config.profiles.keys()
            await self._publisher.revise(make)
            self.lists = lists
            self.left_out = 0
            for source, each in zip(others, usable, strict=True):
                if source.name == API:
                    self._note_left_out(each)
                if each.late is not None:
                    await self.kept_lists.keep(source.name, each.late, config)
            if not self.held_files:
                self._held_since = time.time()
            self.held_files = loaded.held_back
            for following in self._following.values():
                following.recheck()
                if profiles != config.profiles.keys():
                    # The set of profiles has changed, so fetch the list again: domains that were
                    # rejected for an unknown profile may be valid now.
                    following.refresh()
        await self.kept_lists.keep_files(loaded, self.lists)

    def _rebased_files(self, loaded: LoadResult) -> dict[str, DomainMap]:
        profiles = loaded.config.profiles
        return {
            name: rebased(domains, fitted(self.lists.get(name, NO_DOMAINS), profiles, ()))
            for name, domains in loaded.lists.items()
        }

    async def _former_lists(self, sources: Sequence[Source]) -> dict[str, str]:
        """Map each source's name to the name of its existing list, in memory or on disk."""
        if not sources:
            return {}
        from rrdns.features.domain_sources.config import former_lists

        others = self._publisher.config.sources.others
        before = {each.name: each.digest for each in others if each.name in self.lists}
        return former_lists({**await self.kept_lists.digests(sources), **before}, sources)

    async def _list_for(self, source: Source, config: Config, former: str | None) -> _UsableList:
        """Return a source's existing list, stored under the name `former`; fetch it if missing."""
        taken = _taken(config)
        active = text = None
        is_late = former != source.name
        if former is not None:
            active = self.lists.get(former)
            # Read the saved file if the list is not in memory. Also read it for the API's list if
            # some domains were unusable before, because only the file still has them. Other sources
            # get such domains back from the fetch after a reload.
            if active is None or (source.name == API and self.left_out):
                text = await self.kept_lists.text(former, config)
        elif source.name == API:
            # There is no file yet. The attempt to read it starts the watch for a restored one.
            text = await self.kept_lists.text(API, config)
        if text is not None:
            return await self._from_text(source, config, text, is_late=is_late)
        if active is not None:
            usable = await in_background(fitted, active, config.profiles, taken)
            left_out = len(active) - len(usable)
            if left_out and source.name == API:
                text = await in_background(b"".join, whole_text(active, source.digest))
            return _UsableList(usable, left_out, active if is_late else None, text)
        if not self.first.may_take.is_set():
            return _UsableList(NO_DOMAINS)
        from rrdns.features.domain_sources.fetcher import fetcher_for

        # Ignore errors here: the source's ListSource retries the fetch and reports them.
        with suppress(Exception):
            fetcher = await in_background(fetcher_for, source)
            if fetcher is not None:
                async with asyncio.timeout(_FIRST_SECONDS):
                    texts = await fetcher.fetch()
                read = partial(read_texts, texts or {}, config.profiles, source.profile, taken)
                first, _ = await in_background(read)
                return _UsableList(first, late=first)
        return _UsableList(NO_DOMAINS)

    async def _from_text(
        self, source: Source, config: Config, text: bytes, *, is_late: bool
    ) -> _UsableList:
        """Parse a saved list; `is_late` means that it has to be saved under a new name."""
        self.first.note(source.name)
        domains, orphans = await in_background(read_list, text, config.profiles)
        if orphans:
            _log.warning("event=profile_gone source=%s domains=%d", source.name, orphans)
        late = domains if not orphans and (is_late or has_many_changes(text)) else None
        usable = await in_background(fitted, domains, config.profiles, _taken(config))
        left_out = orphans + len(domains) - len(usable)
        return _UsableList(usable, left_out, late, text if left_out else None)

    # --- handling fetched domain lists ----------------------------------------------------------

    async def _take(self, source: Source, texts: "Texts") -> SourceState:
        await self.first.may_take.wait()
        config = self._publisher.config
        read = partial(read_texts, texts, config.profiles, source.profile, _taken(config))
        new, odd = await in_background(read)
        async with self.changing:
            # A reload may have changed the configuration while the list was parsed.
            config = self._publisher.config
            new = await in_background(fitted, new, config.profiles, _taken(config))
            if len(config.profiles) > 1:
                await in_background(note_contested, odd, self.lists, source.name, new)
            old, max_shrink = self.lists[source.name], config.sources.max_shrink
            new = await in_background(rebased, new, old)
            why = await in_background(why_held_back, old, new, max_shrink, config.zones)
            if why is None:
                self._held.pop(source.name, None)
                await self._replace(source.name, new)
            elif source.name not in self._held:
                _log.error("event=list_held_back source=%s: %s", source.name, why)
            if why is not None:
                self._held[source.name] = new
        if new or not odd.count:
            self.first.note(source.name)
        first = next(iter(odd.first), None)
        following = self._following.get(source.name)
        if first is not None and following is not None and first != following.state.first_odd:
            _log.warning(
                "event=names_left_out source=%s names=%d: %s", source.name, odd.count, first
            )
        return SourceState(held_back=why, odd=odd.count, first_odd=first)

    async def _take_some(self, source: Source, texts: "Texts") -> bool:
        """Apply a partial fetch that adds domains or changes their profiles.

        Returns False and changes nothing if a name is invalid or conflicts with another source, or
        if the source's list is held back.
        """
        async with self.changing:
            config, lists = self._publisher.config, self.lists
            read = partial(read_texts, texts, config.profiles, source.profile)
            some, odd = await asyncio.to_thread(lambda: read(_taken(config)))
            if odd.count or any(contested(lists, source.name, some)) or source.name in self._held:
                return False
            await self._replace(source.name, lists[source.name].changed(some))
            return True

    async def accept(self, source: str) -> bool:
        """Activate a fetched list that was held back for losing domains; False if none was."""
        async with self.changing:
            if source not in self._held:
                return False
            # A reload may have changed the configuration since the list was held back.
            config, new = self._publisher.config, self._held.pop(source)
            await self._replace(source, fitted(new, config.profiles, _taken(config)))
            following = self._following[source]
            following.state = replace(following.state, held_back=None)
            return True

    async def accept_all(self) -> None:
        """Activate all fetched lists that were held back for losing too many domains."""
        for source in tuple(self._held):
            await self.accept(source)

    async def _replace(self, source: str, new: DomainMap) -> None:
        config, old, changes = self._publisher.config, self.lists[source], None
        if have_same_blocks(old, new):
            changes = Changes.between(old, new)
            if not changes.put and not changes.drop:
                return
        await self.kept_lists.keep(source, new, config, changes)
        await self.enter({**self.lists, source: new})

    # --- publishing a change of the lists -------------------------------------------------------

    async def enter(self, lists: Lists) -> None:
        """Activate and publish these lists; the caller must hold the lock `changing`."""

        def make(config: Config) -> Config:
            domains = followed(DomainMap.of(config.domains), self.lists, lists)
            return replace(config, domains=domains)

        await self._publisher.revise(make)
        self.lists = lists


def _taken(config: Config) -> Mapping[Name, str]:
    return taken_by(config.zones)
