"""Adds domains to this server's API list, and removes them.

A change is saved, then published, then acknowledged. Requests that arrive in the meantime are
batched into one write and one publish.
"""

import asyncio
import time
from collections import ChainMap
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from rrdns.config.lists.name_validation import ListChange, read_change
from rrdns.config.lists.reserved_names import IS_A_ZONE, reserved_by
from rrdns.model.abridged import some_domains
from rrdns.model.domain_changes import Changes
from rrdns.model.domains import DomainMap
from rrdns.model.errors import ConflictingChangeError, NoListError, NotSavedError
from rrdns.model.names import Name
from rrdns.model.sources import API
from rrdns.model.zones import Profile
from rrdns.service.lists.domain_lists import DomainLists
from rrdns.service.lists.domain_log import warn_by_name
from rrdns.service.publisher import Publisher
from rrdns.store.guard import UnreadableFileError

_NOT_KEPT = "this will not survive a restart: server.state_directory is not in use"
_CROSSED = "event=domains_crossed names=%s%s"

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


class ApiList:
    """Changes the list of the item `api: true`, for a client or for a peer."""

    def __init__(self, domain_lists: DomainLists, publisher: Publisher) -> None:
        self._domain_lists = domain_lists
        self._publisher = publisher
        # Set by the feature `peers`.
        self.shares_changes: Callable[[], bool] = bool
        # The last change of each name, if changes are shared. That feature removes the old ones.
        self.stamps: dict[Name, Stamp] = {}
        self._waiting: list[_Request] = []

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
        """Add domains, or remove them if `profile` is None, on this server only.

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
