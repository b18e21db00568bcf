"""The domains of all sources, as the API, `rrdns domain`, the status and the features see them."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from typing import Protocol
from weakref import ref

from rrdns.config.lists.claims import Lists
from rrdns.config.lists.name_validation import ListChange
from rrdns.config.lists.served import Served
from rrdns.features.primaries.model import HostedZoneState, PrimarySource
from rrdns.model.domains import NO_DOMAINS, DomainMap
from rrdns.model.errors import NoListError
from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.model.sources import API, SourceState
from rrdns.model.zones import Profile
from rrdns.service.lists.api_list import ApiList
from rrdns.service.lists.diff import ZONE_FILES
from rrdns.service.lists.domain_lists import DomainLists
from rrdns.service.lists.fetched_lists import FetchedLists
from rrdns.service.publisher import Publisher
from rrdns.service.reload.accepting import Accept
from rrdns.service.reload.reloads import Reloads
from rrdns.service.subdomains import without_subdomains
from rrdns.status.feature_status import FeatureStatus
lazy from rrdns.features.hosted_zones.mail_warnings import remarks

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


class Domains:
    """Lists the domains, and passes each request to the source that it concerns."""

    def __init__(
        self,
        domain_lists: DomainLists,
        fetched: FetchedLists,
        reloads: Reloads,
        publisher: Publisher,
    ) -> None:
        self.api = ApiList(domain_lists, publisher)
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
        # The cached result of `all`, together with the configuration and the lists that it was
        # computed from.
        self._all: tuple[ref[Config], Lists, tuple[DomainMap, Lists]] | None = None

    def served(self) -> Served:
        """Return the active configuration and the lists that it was made from."""
        return self._domain_lists.served()

    async def changes_since(self, before: Served) -> dict[str, str]:
        """Describe for each source how the served domains differ from `before`."""
        return await self._domain_lists.changes_since(before)

    def status(self) -> FeatureStatus:
        """Return the state of each list and of each pattern of zone files."""
        lists, states, followed = self._domain_lists, {}, self._fetched.followed()
        for name, domains in lists.lists.items():
            state = followed[name].state if name in followed else SourceState()
            if name in lists.held_files:
                state = SourceState(good_at=lists.held_since, held_back=lists.held_files[name])
            states[name] = lists.skipped.counted(name, replace(state, domains=len(domains)))
        return FeatureStatus(
            sources={**states, **lists.zone_files}, concerns=lists.skipped.concerns()
        )

    def all(self) -> tuple[DomainMap, Lists]:
        """Return all domains, and the list of each source in order of precedence.

        Safe in any thread. With 100,000 hosted zones the first call takes seconds.
        """
        config, lists, cached = self._publisher.config, self._domain_lists.lists, self._all
        if cached is not None and cached[0]() is config and cached[1] is lists:
            return cached[2]
        result = self._with_hosted_zones(config, lists)
        self._all = ref(config), lists, result
        return result

    def _with_hosted_zones(self, config: Config, lists: Lists) -> tuple[DomainMap, Lists]:
        domains, hosted = (
            DomainMap.of(config.domains),
            dict(without_subdomains(config).hosted_zones()),
        )
        if not hosted:
            return domains, lists
        feeds = {} if self.primaries is None else self.primaries.feeds(config)
        by_source: dict[str, dict[Name, Profile]] = {}
        for name, profile in hosted.items():
            source = feeds[name].name if name in feeds else ZONE_FILES
            by_source.setdefault(source, {})[name] = profile
        more = {source: NO_DOMAINS.changed(zones, ()) for source, zones in by_source.items()}
        return domains.changed(hosted, ()), {**more, **lists}

    def zone(self, name: Name) -> HostedZoneState | None:
        """Return the status of a domain's hosted zone, or None if it has no hosted zone."""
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
        return {**self._reloads.shown.held_lists, **self._fetched.held_contents()}

    async def accept(self, source: str) -> list[str]:
        """Activate a source's new list that was held back for losing domains; return warnings.

        Raises NoListError if no list of this source is held back, if the rules of
        `reload/accepting.py` do not allow it, or if the reload is refused.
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
        return await self._with_peers(await self.api.change_here(names, profile))

    async def remove(self, names: Sequence[str]) -> ListChange:
        """Remove domains from the API's list, and return once that is saved and served.

        Raises NoListError or NotSavedError.
        """
        return await self._with_peers(await self.api.change_here(names, None))

    async def _with_peers(self, done: ListChange) -> ListChange:
        return done if self.pass_on is None else await self.pass_on(done)


def _state_of_zone_file(config: Config, name: Name) -> HostedZoneState | None:
    zone = config.zones.get(name)
    if zone is None or zone.hosted is None:
        return None
    return HostedZoneState(zone.hosted.file, "current", remarks=tuple(remarks(zone)))
