"""Polls the parents of signed zones for their DS records and the TTL of those.

If the parent is a signed zone of this server, it is read directly. Otherwise
`dnssec.parent_resolver` is queried, at a low rate.
"""

import asyncio
import logging
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack, suppress
from dataclasses import replace

from rrdns.dns.client.resolver import DnsClient, ResolverUnavailableError
from rrdns.features.dnssec.ds_lookup import query_parent_ds
from rrdns.features.dnssec.rollover import (
    PROPAGATION_SECONDS,
    UNKNOWN_TTL_SECONDS,
    Parent,
    ParentState,
    Phase,
    compare,
    phase,
    propagation_seconds,
)
from rrdns.features.dnssec.service import Signing
from rrdns.features.dnssec.signed_zone_list import holder_text
from rrdns.features.dnssec.zones import Holder
from rrdns.model.names import Name, suffix_offsets
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher

_log = logging.getLogger("rrdns")

_POLL_SECONDS = 300.0
# The polling interval during a key rollover or withdrawal.
_FAST_POLL_SECONDS = 2.0
_COUNT_SECONDS = 3600.0
_QUESTIONS_PER_SECOND = 2.0


class Parents(Component):
    """Tracks the DS records last seen at the parent of each signed zone.

    - `parents`: the result of the last lookup, by zone.
    - `unknown`: the error of each failed lookup.
    - `follow`: called after a lookup. It gets the zone, the result, and the number of seconds for
      which the previous DS records may stay cached.
    """

    def __init__(
        self,
        publisher: Publisher,
        signing: Signing,
        follow: Callable[[Name, Parent, int], Awaitable[None]],
    ) -> None:
        self.parents: dict[Name, Parent] = {}
        self.unknown: dict[Name, str] = {}
        self._of_domains: dict[str, Counter[ParentState]] = {}
        self._of_whole_zones: dict[str, Counter[ParentState]] = {}
        self._publisher = publisher
        self._signing = signing
        self._follow = follow
        # Set when a rollover starts, to poll the parents immediately.
        self.wake = asyncio.Event()

    async def start(self, stack: AsyncExitStack) -> None:
        """Start the polling tasks."""
        for work in (self._poll_zones, self._keep_counting):
            task = asyncio.create_task(work(), name=work.__name__)
            stack.callback(task.cancel)

    def counted(self, profile: str) -> Counter[ParentState]:
        """Count a profile's domains by the state of their DS, as far as they have been polled."""
        none = Counter[ParentState]()
        return self._of_domains.get(profile, none) + self._of_whole_zones.get(profile, none)

    def old_ds_seconds(self, holder: Holder) -> int:
        """Return for how many seconds resolvers may still see a zone's old DS after it changes.

        This is the DS TTL plus the time for the change to reach all name servers of the parent.
        """
        found = self.parents.get(holder) if isinstance(holder, bytes) else None
        ttl = UNKNOWN_TTL_SECONDS if found is None or not found.ttl_seconds else found.ttl_seconds
        config, above = self._publisher.config, None
        if isinstance(holder, bytes):
            above = self._apex_above(holder)
        if above is None:
            return ttl + PROPAGATION_SECONDS
        served = config.zones.get(above) or config.domains[above]
        return ttl + propagation_seconds(served.contents)

    async def recheck(self, apex: Name) -> Parent | None:
        """Look up a zone's DS records now; return None if they cannot be determined."""
        try:
            return await self._fetch_ds(self._dns_client(), apex)
        except ResolverUnavailableError:
            return None

    def _dns_client(self) -> DnsClient | None:
        resolver = self._publisher.config.dnssec.parent_resolver
        return None if resolver is None else DnsClient(resolver, _QUESTIONS_PER_SECOND)

    async def _fetch_ds(self, dns_client: DnsClient | None, apex: Name) -> Parent | None:
        now = int(time.time())
        parent = self._parent_here(apex, now)
        if parent is None and dns_client is not None:
            parent = await query_parent_ds(dns_client, apex, now)
        if parent is None:
            self.parents.pop(apex, None)
            return None
        if not parent.rdatas and apex in self.parents:
            # Keep the TTL of the removed DS records: it says how long caches may hold them.
            parent = replace(parent, ttl_seconds=self.parents[apex].ttl_seconds)
        self.parents[apex] = parent
        return parent

    def _parent_here(self, apex: Name, now: int) -> Parent | None:
        """Return the zone's DS records if its parent is a signed zone of this server, else None."""
        above = self._apex_above(apex)
        if above is None:
            return None
        found = self._signing.current.signed[above].delegations[apex[: -len(above)]]
        if found is None:
            return Parent(frozenset(), 0, now)
        return Parent(frozenset(found.rdatas), found.ttl_seconds, now)

    def _apex_above(self, apex: Name) -> Name | None:
        """Return the signed zone or domain of this server that delegates a zone."""
        for offset in suffix_offsets(apex):
            above = self._signing.current.signed.get(apex[offset:])
            if offset and above is not None and apex[:offset] in above.delegations:
                return apex[offset:]
        return None

    async def _poll_zones(self) -> None:
        while True:
            self.wake.clear()
            dns_client, is_changing = self._dns_client(), False
            counts: dict[str, Counter[ParentState]] = {}
            for apex in [each for each in self._signing.current.keys if isinstance(each, bytes)]:
                try:
                    is_changing |= await self._poll_zone(dns_client, apex, counts)
                    self.unknown.pop(apex, None)
                except Exception as error:
                    self.unknown[apex] = str(error)
                    _log.warning("event=parent_unknown zone=%s: %s", holder_text(apex), error)
            self._of_whole_zones = counts
            with suppress(TimeoutError):
                async with asyncio.timeout(_FAST_POLL_SECONDS if is_changing else _POLL_SECONDS):
                    await self.wake.wait()

    async def _poll_zone(
        self, dns_client: DnsClient | None, apex: Name, counts: dict[str, Counter[ParentState]]
    ) -> bool:
        """Poll the DS at a zone's parent; return whether a rollover or withdrawal is running.

        For a customer's hosted zone, the state of its DS is also added to its profile's `counts`.
        """
        before = self.old_ds_seconds(apex)
        parent = await self._fetch_ds(dns_client, apex)
        if parent is None:
            return False
        await self._follow(apex, parent, before)
        keys, zone = (
            self._signing.current.keys.get(apex, ()),
            self._publisher.config.zones.get(apex),
        )
        if zone is not None and zone.whole is not None:
            counts.setdefault(zone.whole.profile, Counter())[compare(apex, keys, parent)] += 1
        return phase(keys, parent.at) is not Phase.SIGNED

    async def _keep_counting(self) -> None:
        """Query the DS records of all domains of signed profiles, one at a time."""
        while True:
            dns_client = self._dns_client()
            for holder in tuple(self._signing.current.keys):
                if dns_client is not None and isinstance(holder, str):
                    await self._count(dns_client, holder)
            await asyncio.sleep(_COUNT_SECONDS if self._of_domains else _FAST_POLL_SECONDS)

    async def _count(self, dns_client: DnsClient, profile: str) -> None:
        found: Counter[ParentState] = Counter()
        # During the first pass over the domains, publish the DS counts as they grow. Later passes
        # replace the counts only when they are complete.
        self._of_domains.setdefault(profile, found)
        for apex, own in self._publisher.config.domains.items():
            keys = self._signing.current.keys.get(profile)
            if own.name != profile or keys is None:
                continue
            with suppress(Exception):
                parent = await query_parent_ds(dns_client, apex, int(time.time()))
                found[compare(apex, keys, parent)] += 1
        self._of_domains[profile] = found
