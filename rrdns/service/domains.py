"""Handles requests to add and remove domains, from the API and from `rrdns domain`.

A change is saved, then published, then passed on to the peers, then acknowledged. Requests that
arrive in the meantime are batched into one write and one publish.
"""

import asyncio
import time
from collections import ChainMap
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple, Protocol
from weakref import ref

from rrdns.config.lists.claims import Lists
from rrdns.config.lists.name_validation import ListChange, read_change
from rrdns.config.lists.reserved_names import IS_A_ZONE, reserved_by
from rrdns.config.lists.served import Served
from rrdns.features.primaries.model import HostedZoneState, PrimarySource
from rrdns.model.abridged import some_domains
from rrdns.model.domain_changes import Changes
from rrdns.model.domains import NO_DOMAINS, DomainMap
from rrdns.model.errors import ConflictingChangeError, NoListError, NotSavedError
from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.model.sources import API
from rrdns.model.zones import Profile
from rrdns.process.threads import in_background
from rrdns.service.lists.diff import ZONE_FILES, updates
from rrdns.service.lists.domain_lists import DomainLists
from rrdns.service.lists.domain_log import warn_by_name
from rrdns.service.lists.fetched_lists import FetchedLists
from rrdns.service.publisher import Publisher
from rrdns.service.reload.activation import Accept
from rrdns.service.reload.reloads import Reloads
from rrdns.service.subdomains import without_subdomains
from rrdns.store.guard import UnreadableFileError
lazy from rrdns.features.whole_zones.mail_warnings import remarks

_NOT_KEPT = "this will not survive a restart: server.state_directory is not in use"
_CROSSED = "event=domains_crossed names=%s%s"
_ONLY_HERE = "accepted only on this server: each peer needs its own accept"

# At most this many warnings are shown for one zone, which may have thousands of skipped records.
_MAX_REPORTED = 20


class TransferredZones(Protocol):
    """The component that receives zones from primaries."""

    def feeds(self, config: Config) -> Mapping[Name, PrimarySource]:
        """Return the source of each transferred zone."""
        ...

    def zone_state(self, config: Config, name: Name) -> HostedZoneState | None:
        """Return the status of a hosted zone; None if there is no such zone."""
        ...

    async def accept(self, source: str) -> bool:
        """Accept a catalog update that was held back; return whether there was one."""
        ...

    async def save_now(self) -> str | None:
        """Save the transferred zones; return None, or why they are not saved yet."""
        ...


# The whole content of the API's list, and the part of it that can be served.
type _NewList = tuple[DomainMap, DomainMap]


class Stamp(NamedTuple):
    """When a change was made and sent, by this server's monotonic clock, and by which peer."""

    made: float
    sent: float
    peer: str | None = None

    def is_before(self, other: Stamp) -> bool:
        """Compare two changes; those of one peer by `sent`, because `made` may be an estimate."""
        return self.sent < other.sent if self.peer == other.peer else self.made < other.made


@dataclass(slots=True)
class _Request:
    names: Sequence[str]
    profile: str | None
    stamp: Callable[[Name], Stamp]
    done: asyncio.Future[ListChange] = field(default_factory=asyncio.Future)


class Domains:
    """Changes the API's domain list on request, and gives read access to all sources' lists."""

    def __init__(
        self,
        domain_lists: DomainLists,
        fetched: FetchedLists,
        reloads: Reloads,
        publisher: Publisher,
    ) -> None:
        self._domain_lists = domain_lists
        self._fetched = fetched
        self._reloads = reloads
        self._publisher = publisher
        # Set when the feature `primaries` is loaded.
        self.primaries: TransferredZones | None = None
        # Set by the feature `secondaries`. It makes them take this server's catalog or hosted zone
        # of the given name, and returns False for any other name.
        self.republish: Callable[[str], Awaitable[bool]] | None = None
        # Set by the feature `peers`. It repeats a change on them, and adds their replies.
        self.pass_on: Callable[[ListChange], Awaitable[ListChange]] | None = None
        # Set by the feature `peers` too.
        self.has_peers: Callable[[], bool] = bool
        self.shares_changes: Callable[[], bool] = bool
        # The last change of each name, if changes are shared. That feature removes the old ones.
        self.stamps: dict[Name, Stamp] = {}
        self._waiting: list[_Request] = []
        # The cached result of `all`, together with the configuration and the lists that it was
        # computed from.
        self._all: tuple[ref[Config], Lists, tuple[DomainMap, Lists]] | None = None

    def served(self) -> Served:
        """Return the active configuration and the lists that it was made from."""
        lists = self._domain_lists
        return Served(self._publisher.config, lists.lists, lists.zone_files)

    def all(self) -> tuple[DomainMap, Lists]:
        """Return all domains, and the list of each source in order of precedence.

        Safe in any thread. With 100,000 whole zones the first call takes seconds.
        """
        config, lists, cached = self._publisher.config, self._domain_lists.lists, self._all
        if cached is not None and cached[0]() is config and cached[1] is lists:
            return cached[2]
        result = self._with_whole_zones(config, lists)
        self._all = ref(config), lists, result
        return result

    def _with_whole_zones(self, config: Config, lists: Lists) -> tuple[DomainMap, Lists]:
        domains, whole = (
            DomainMap.of(config.domains),
            dict(without_subdomains(config).whole_zones()),
        )
        if not whole:
            return domains, lists
        feeds = {} if self.primaries is None else self.primaries.feeds(config)
        by_source: dict[str, dict[Name, Profile]] = {}
        for name, profile in whole.items():
            source = feeds[name].name if name in feeds else ZONE_FILES
            by_source.setdefault(source, {})[name] = profile
        more = {source: NO_DOMAINS.changed(zones, ()) for source, zones in by_source.items()}
        return domains.changed(whole, ()), {**more, **lists}

    def zone(self, name: Name) -> HostedZoneState | None:
        """Return the status of a domain's whole zone, or None if it has no whole zone."""
        config = self._publisher.config
        if self.primaries is None:
            state = _state_of_zone_file(config, name)
        else:
            state = self.primaries.zone_state(config, name)
        if state is None:
            return None
        cache = self._reloads.cache
        warning_texts = tuple(f"{each}" for each in cache.earlier.warnings.get(state.origin, ()))
        state = replace(state, remarks=(*warning_texts[:_MAX_REPORTED], *state.remarks))
        if error_text := self._reloads.broken_zones.get(state.origin):
            return replace(state, state="broken", trouble=error_text)
        file = cache.files.get(state.origin)
        return state if file is None else replace(state, good_at=file.written_at)

    def held_back(self) -> Lists:
        """Return the new version of each domain file and fetched list that is held back."""
        return {**self._reloads.held_lists, **self._fetched.held_contents()}

    async def accept(self, source: str) -> list[str]:
        """Activate a source's new list that was held back for losing domains; return warnings.

        Raises NoListError if no list of this source is held back, if it has changed much since, or
        if the reload is refused.
        """
        if await self._fetched.accept(source):
            return self._after_accept(self._write_error(source))
        if self.primaries is not None:
            with self._domain_lists.approving():
                is_catalog = await self.primaries.accept(source)
            if is_catalog:
                return self._after_accept(await self.primaries.save_now())
        if self.republish is not None and await self.republish(source):
            return []
        if source not in self._domain_lists.held_files:
            sources = ", ".join(self._domain_lists.lists)
            raise NoListError(
                f"no domain list from {source} is held back; the sources are {sources}"
            )
        done = await self._reloads.reload(Accept(files=(source,)))
        if done.refused or source in done.held_back:
            raise NoListError("\n".join(done.errors))
        return self._after_accept(self._write_error(source))

    def _after_accept(self, error: str | None) -> list[str]:
        unsaved = [f"not saved yet, so a restart may undo this: {error}"] if error else []
        return unsaved + self.peers_advice()

    def peers_advice(self) -> list[str]:
        """Return the warning that follows a successful accept, if this server has peers."""
        return [_ONLY_HERE] if self.has_peers() else []

    async def changes_since(self, before: Served) -> dict[str, str]:
        """Describe for each source how the served domains differ from `before`."""
        found = await in_background(updates, before, self.served())
        return {source: f"{source}: {update}" for source, update in found.items()}

    def _write_error(self, source: str) -> str | None:
        saved = self._domain_lists.kept_lists
        return saved.write_error if saved.is_unsaved(source, self._publisher.config) else None

    async def add(self, names: Sequence[str], profile: str | None) -> ListChange:
        """Add domains with a profile, and return once the change is saved and served.

        If the request names no profile and only one exists, that profile is used. Otherwise the
        default is the profile of the `api` item in `domains`. Raises ConflictingChangeError,
        NoListError, or NotSavedError.
        """
        config = self._publisher.config
        if profile is None and len(config.profiles) == 1:
            profile = next(iter(config.profiles))
        if profile is None:
            # API clients that name no profile must keep working when a second profile is added.
            items = (each.profile for each in config.sources.others if each.name == API)
            profile = next(items, "default")
        return await self._with_peers(await self.change_here(names, profile))

    async def remove(self, names: Sequence[str]) -> ListChange:
        """Remove domains from the API's list, and return once that is saved and served.

        Raises NoListError or NotSavedError.
        """
        return await self._with_peers(await self.change_here(names, None))

    async def _with_peers(self, done: ListChange) -> ListChange:
        return done if self.pass_on is None else await self.pass_on(done)

    def _check_item(self) -> None:
        if API not in self._domain_lists.lists:
            raise NoListError(
                "adding domains by API or CLI is not enabled: add the item {api: true} under"
                " `domains`, and reload"
            )

    async def change_here(
        self,
        names: Sequence[str],
        profile: str | None,
        stamp: Callable[[Name], Stamp] | None = None,
    ) -> ListChange:
        """Like `add`, or like `remove` if `profile` is None, but on this server only.

        A peer's change has a `stamp` for each name, and skips those that have changed since.
        """
        self._check_item()
        if profile is not None and profile not in (profiles := self._publisher.config.profiles):
            listed = ", ".join(profiles)
            raise ConflictingChangeError(
                f"there is no profile {profile}: the profiles are {listed}"
            )
        now = Stamp(time.monotonic(), time.monotonic())
        request = _Request(names, profile, stamp or (lambda _: now))
        self._waiting.append(request)
        async with self._domain_lists.changing:
            requests, self._waiting = self._waiting, []
            if requests:
                await self._carry_out(requests)
        return await request.done

    async def _carry_out(self, requests: Sequence[_Request]) -> None:
        try:
            self._check_item()
            try:
                results, changed, stamps = await asyncio.to_thread(self._keep, requests)
            except NotSavedError:
                if not self._domain_lists.kept_lists.is_api_unmerged:
                    raise
                await self._domain_lists.merge_api()
                results, changed, stamps = await asyncio.to_thread(self._keep, requests)
            if changed is not None:
                await self._domain_lists.enter(API, *changed)
            self.stamps.update(stamps)
        except Exception as error:
            for request in requests:
                request.done.set_exception(error)
        else:
            for request, change in zip(requests, results, strict=True):
                request.done.set_result(change)

    def _keep(
        self, requests: Sequence[_Request]
    ) -> tuple[list[ListChange], _NewList | None, dict[Name, Stamp]]:
        """Save the requests' changes; return their results, the new list if any, and the stamps."""
        config, content = self._publisher.config, self._domain_lists.contents[API]
        # Requests apply to the whole list, also to the domains that cannot be served now.
        lists = {**self._domain_lists.lists, API: content}
        hosted = dict.fromkeys(config.zones.keys() - config.subdomain_zones.keys(), IS_A_ZONE)
        taken = reserved_by(config.zones) | hosted
        ahead: dict[Name, Profile | None] = {}
        stamps: dict[Name, Stamp] = {}
        results, recent = [], ChainMap(stamps, self.stamps)
        for request in requests:
            profile = None if request.profile is None else config.profiles.get(request.profile)
            if profile is None and request.profile is not None:
                raise ConflictingChangeError(
                    f"a reload has just removed the profile {request.profile}"
                )
            done = read_change(request.names, profile, API, lists, taken, ahead, recent=recent)
            if self.shares_changes():
                done = self._without_older(done, request, stamps)
            results.append(done)
            ahead.update(done.changed)
        put = {name: profile for name, profile in ahead.items() if profile is not None}
        changes = Changes(put, [name for name in ahead if name not in put])
        if not ahead:
            return results, None, stamps
        changed, served = content.changed(*changes), self._domain_lists.lists[API]
        served = changed if served is content else served.changed(*changes)
        try:
            kept = self._domain_lists.kept_lists.keep_changes(API, changes, changed, config)
        except UnreadableFileError as error:
            raise NotSavedError(f"nothing was changed: {error.strerror}") from None
        except OSError as error:
            text = f"nothing was changed: cannot save the list: {error.strerror or error}"
            raise NotSavedError(text) from None
        if not kept:
            results = [replace(each, warnings=[*each.warnings, _NOT_KEPT]) for each in results]
        return results, (changed, served), stamps

    def _without_older(
        self, done: ListChange, request: _Request, stamps: dict[Name, Stamp]
    ) -> ListChange:
        """Omit the names that have a later change, and add the others to the unsaved `stamps`."""
        changed, crossed = {**done.changed}, []
        # A change that leaves a name as it is counts too: it may undo one that is still to come.
        for name in done.for_peers:
            stamp, last = request.stamp(name), stamps.get(name) or self.stamps.get(name)
            if last is None or not stamp.is_before(last):
                stamps[name] = stamp
            elif name in changed:
                del changed[name]
                crossed.append(name)
        if not crossed:
            return done
        warn_by_name(_CROSSED, [], crossed)
        # The other warnings may describe the skipped change as made.
        text = f"{some_domains(crossed, len(crossed))}: skipped, because there is a later change"
        return replace(done, changed=changed, warnings=[text])


def _state_of_zone_file(config: Config, name: Name) -> HostedZoneState | None:
    zone = config.zones.get(name)
    if zone is None or zone.whole is None:
        return None
    return HostedZoneState(zone.whole.file, "current", remarks=tuple(remarks(zone)))
