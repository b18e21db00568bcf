"""Finds the content of the API's list and of the fetched lists, for a start or a reload.

A reload fetches the sources that it adds, so that it knows their domains before it decides.
"""

import asyncio
from collections.abc import Awaitable, Callable, Container
from contextlib import suppress
from typing import NamedTuple

from rrdns.config.lists.claims import Lists
from rrdns.config.lists.former_lists import former_lists
from rrdns.config.lists.list_log import has_many_changes, read_list
from rrdns.config.lists.served import Served, at_risk, needs_fetch
from rrdns.model.domain_changes import Changes
from rrdns.model.domains import NO_DOMAINS, DomainMap
from rrdns.model.settings import Config
from rrdns.model.sources import API, Source
from rrdns.process.current_client import CLIENT_HAS_LEFT
from rrdns.process.threads import in_background
from rrdns.service.lists.domain_lists import DomainLists
from rrdns.service.lists.saved_lists import SavedLists
from rrdns.service.publisher import Publisher

# How long a reload waits for a new source's first list, so that its domains are served at once.
_FIRST_SECONDS = 5.0
# How often a longer wait checks whether its command has ended.
_POLL_SECONDS = 0.5


class Content(NamedTuple):
    """A source's last good list.

    `is_unsaved` means that its file has to be written. `is_partial` marks the readable part of a
    damaged file. `moved_from` is the name that the list had before, if that was another one.
    """

    domains: DomainMap
    is_unsaved: bool = False
    is_partial: bool = False
    moved_from: str = ""


async def find_contents(
    config: Config,
    before: Config,
    known: Lists,
    saved: SavedLists,
    fetch: Callable[[Source], Awaitable[Content | None]] | None,
) -> dict[str, Content]:
    """Return the content of each source that has any.

    A content comes from memory, from disk, or from `fetch`. `known` has the contents in memory,
    under the names of the active configuration `before`.
    """
    sources = config.sources.others
    if not sources:
        return {}
    on_disk = await saved.digests(sources)
    in_memory = {each.name: each.digest for each in before.sources.others if each.name in known}
    former = former_lists({**on_disk, **in_memory}, sources)

    async def find(source: Source) -> Content | None:
        name = former.get(source.name)
        if source.name == API:
            return Content(known[API]) if API in known else await _api_list(config, saved)
        found = None
        if name is not None and name in known:
            found = Content(known[name], is_unsaved=not before.sources.keep)
        elif name is not None and (text := await saved.text(name, config)) is not None:
            domains = await in_background(read_list, text, config.profiles)
            found = Content(domains, has_many_changes(text))
        if found is not None and (name != source.name or on_disk.get(name) != source.digest):
            found = found._replace(is_unsaved=True)
        old = None if found is None else found.domains
        if fetch is not None and await in_background(needs_fetch, old, before, config):
            found = await fetch(source) or found
        if found is not None and name is not None and name != source.name:
            return found._replace(moved_from=name)
        return found

    contents = zip(sources, await asyncio.gather(*map(find, sources)), strict=True)
    return {source.name: content for source, content in contents if content is not None}


def with_moved_domains(
    found: dict[str, Content], held: Lists, config: Config, before: Config
) -> dict[str, Content]:
    """Add to each held-back list the served domains that only its new version would still have.

    `held` has those versions by their source's digest. They are accepted only after a fetch, and a
    domain that moves into one must not be refused until then. One that leaves another held-back
    list keeps its profile, because neither list may be accepted in the end.
    """
    found = dict(found)
    # A held-back list keeps only what both of its versions have, because it may be replaced first.
    versions = [
        (old.domains, held.get(source.digest, old.domains))
        for source in config.sources.others
        if (old := found.get(source.name))
    ]
    for source in config.sources.others:
        if source.digest in held and (old := found.get(source.name)):
            moved = {
                name: next((now[name] for now, _ in versions if name in now), profile)
                for name, profile in Changes.between(old.domains, held[source.digest]).put.items()
                if name in before.domains and name not in old.domains and name not in config.domains
                if not any(name in now and name in new for now, new in versions)
            }
            if moved:
                domains = old.domains.changed(moved)
                found[source.name] = old._replace(domains=domains, is_unsaved=True)
    return found


async def _api_list(config: Config, saved: SavedLists) -> Content:
    # Without a file the list is empty. The attempt to read it starts the watch for a restored one.
    text = await saved.text(API, config)
    saved.note_api_loaded(text)
    if text is None:
        return Content(NO_DOMAINS)
    domains = await in_background(read_list, text, config.profiles)
    return Content(domains, has_many_changes(text), saved.is_api_unreadable)


class NewSources:
    """The first fetches of one reload.

    - `late` names the sources that `fetch` has waited for in vain.
    - `failures` has the error of each source that has failed.
    - `awaited` has the results of `wait_for`; None stands for no list.
    """

    def __init__(self, config: Config, domain_lists: DomainLists, publisher: Publisher) -> None:
        self.late: set[str] = set()
        self.failures: dict[str, str] = {}
        self.awaited: dict[str, Content | None] = {}
        self._config = config
        self._domain_lists = domain_lists
        self._publisher = publisher

    async def fetch(self, source: Source) -> Content | None:
        """Return a source's list if it answers within a few seconds, or was awaited before."""
        if source.name in self.awaited:
            return self.awaited[source.name]
        try:
            async with asyncio.timeout(_FIRST_SECONDS):
                return await self._fetch(source)
        except TimeoutError:
            self.late.add(source.name)
            return None

    async def wait_for(self, names: Container[str], wait_seconds: float | None) -> None:
        """Fetch these `late` sources again, until the time is up or the command has ended."""

        async def fetch(source: Source) -> None:
            with suppress(TimeoutError):
                async with asyncio.timeout(wait_seconds):
                    self.awaited[source.name] = await self._fetch(source)

        sources = [each for each in self._config.sources.others if each.name in names]
        self.late, self.awaited = set(), dict.fromkeys(each.name for each in sources)
        tasks = {asyncio.create_task(fetch(each), name=each.name) for each in sources}
        try:
            while tasks and not CLIENT_HAS_LEFT.get()():
                _, tasks = await asyncio.wait(tasks, timeout=_POLL_SECONDS)
        finally:
            for task in tasks:
                task.cancel()
                self.failures[task.get_name()] = "the command was interrupted; reload again"
            # A cancelled fetch still has to end its command.
            await asyncio.gather(*tasks, return_exceptions=True)

    async def _fetch(self, source: Source) -> Content | None:
        from rrdns.features.domain_sources.fetcher import FetchError, fetch_list

        self.failures.pop(source.name, None)
        before = Served(self._publisher.config, self._domain_lists.lists)
        names = at_risk(source, before, self._config)
        try:
            new, odd, _ = await fetch_list(source, self._config, names)
        except Exception as error:
            # The source's ListSource retries the fetch, and reports an unexpected error.
            if isinstance(error, FetchError):
                self.failures[source.name] = str(error)
            return None
        return Content(new, is_unsaved=True) if new or not odd.count else None
