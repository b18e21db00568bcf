"""Polls the parents of signed zones for their DS records and the TTL of those.

If the parent is a signed zone of this server, it is read directly. Otherwise
`dnssec.parent_resolver` is queried, at a low rate.
"""

import asyncio
import logging
import math
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import AsyncExitStack, suppress
from dataclasses import replace
from itertools import chain
from typing import Protocol

from rrdns.dns.client.resolver import DnsClient, ResolverUnavailableError
from rrdns.dns.query import FLAGS_SELF_CHECK
from rrdns.features.dnssec.ds_lookup import query_parent_ds
from rrdns.features.dnssec.peer_key_lookup import peer_key_query, query_peer_keys
from rrdns.features.dnssec.rollover import (
    PROPAGATION_SECONDS,
    UNKNOWN_TTL_SECONDS,
    Parent,
    ParentState,
    Phase,
    compare,
    needs_old_key,
    phase,
    propagation_seconds,
)
from rrdns.features.dnssec.service import Signing
from rrdns.features.dnssec.shared_keys import profile_of
from rrdns.features.dnssec.signed_zone_list import holder_text
from rrdns.features.dnssec.zones import Holder
from rrdns.model.names import Name, suffix_offsets
from rrdns.model.rrtypes import DS
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher

_log = logging.getLogger("rrdns")

_POLL_SECONDS = 300.0
# The polling interval during a key rollover or withdrawal.
_FAST_POLL_SECONDS = 2.0
_COUNT_SECONDS = 3600.0
# During a key change, passes follow each other closely. But each walks through all domains.
_PAUSE_SECONDS_PER_DOMAIN = 0.0002
_QUESTIONS_PER_SECOND = 2.0
# The limits for looking up a profile's domains while the operator's command waits.
_RECHECK_SECONDS = 5.0
_RECHECKS_PER_SECOND = 20.0
_PEER_SECONDS = 1.5


class Follower(Protocol):
    """Takes the steps that depend on the results of DS lookups."""

    async def follow_lookup(self, apex: Name, parent: Parent, ttl_seconds: int) -> None:
        """Take a zone's DS records, and the time for which the previous ones may stay cached."""

    async def follow_failed_lookup(self, apex: Name, silent_seconds: float) -> None:
        """Take the time for which the lookups of a zone's DS records have failed."""

    async def follow_domains(self, profile: str, *, has_old_ds: bool) -> None:
        """Take the news that a domain has the old DS, or that a full pass found no such domain."""


class Parents(Component):
    """Tracks the DS records last seen at the parent of each signed zone.

    - `parents`: the result of the last lookup, by zone.
    - `unknown`: the error of each failed lookup.
    - `behind`: for a zone whose parent is served here, the name servers with other DS records.
    - `with_old_ds`: for each profile, the domains whose DS keeps its key change from ending.
    """

    def __init__(self, publisher: Publisher, signing: Signing, follower: Follower) -> None:
        self.parents: dict[Name, Parent] = {}
        self.unknown: dict[Name, str] = {}
        self.behind: dict[Name, str] = {}
        self.with_old_ds: dict[str, set[Name]] = {}
        self._failing_since: dict[Name, float] = {}
        self._longest_ttls: dict[str, int] = {}
        self._of_domains: dict[str, Counter[ParentState]] = {}
        self._of_hosted_zones: dict[str, Counter[ParentState]] = {}
        self._publisher = publisher
        self._signing = signing
        self._follower = follower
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
        return self._of_domains.get(profile, none) + self._of_hosted_zones.get(profile, none)

    def old_ds_seconds(self, holder: Holder) -> int:
        """Return for how many seconds resolvers may still see a zone's old DS after it changes.

        This is the DS TTL plus the time for the change to reach all name servers of the parent.
        """
        if isinstance(holder, str):
            # Some domains may not have been looked up.
            return max(self._longest_ttls.get(holder, 0), UNKNOWN_TTL_SECONDS) + PROPAGATION_SECONDS
        found = self.parents.get(holder)
        ttl = UNKNOWN_TTL_SECONDS if found is None or not found.ttl_seconds else found.ttl_seconds
        config, above = self._publisher.config, self._apex_above(holder)
        if above is None:
            return ttl + PROPAGATION_SECONDS
        served = config.zones.get(above) or config.domains[above]
        return ttl + propagation_seconds(served.contents)

    async def recheck(self, apex: Name) -> Parent | None:
        """Look up a zone's DS records now; return None if they cannot be determined."""
        try:
            return await self._fetch_ds(self._dns_client(_QUESTIONS_PER_SECOND), apex)
        except ResolverUnavailableError:
            return None

    async def recheck_domains(self, profile: str) -> set[Name]:
        """Look up a profile's domains for a few seconds; return those known to have the old DS."""
        dns_client = self._dns_client(_RECHECKS_PER_SECOND)
        if dns_client is None:
            return set()
        old = self._drop_departed(profile)
        with suppress(TimeoutError):
            async with asyncio.timeout(_RECHECK_SECONDS):
                for apex in chain(tuple(old), self._members(profile)):
                    await self._look_up_member(dns_client, profile, apex)
        return old

    def is_changing(self, holder: Holder) -> bool:
        """Return whether a zone or profile is in a rollover or withdrawal."""
        current = self._signing.current
        return holder in current.changing and (
            phase(current.keys[holder], int(current.made_at)) is not Phase.SIGNED
        )

    def _dns_client(self, per_second: float) -> DnsClient | None:
        resolver = self._publisher.config.dnssec.parent_resolver
        return None if resolver is None else DnsClient(resolver, per_second)

    async def _fetch_ds(self, dns_client: DnsClient | None, apex: Name) -> Parent | None:
        now = int(time.time())
        parent = self._parent_here(apex, now)
        if parent is not None:
            parent = await self._with_peers(apex, parent)
        elif dns_client is not None:
            parent = await query_parent_ds(dns_client, apex, now)
        if parent is None:
            self.parents.pop(apex, None)
            return None
        if apex in self.parents:
            # Caches may still hold earlier DS records, for the TTL that those had.
            ttl = max(parent.ttl_seconds, self.parents[apex].ttl_seconds)
            parent = replace(parent, ttl_seconds=ttl)
        self.parents[apex] = parent
        return parent

    async def _with_peers(self, apex: Name, parent: Parent) -> Parent:
        """Add the DS records of the other name servers, which make them from their own key files.

        Raises ResolverUnavailableError if one is silent while a key waits for its removal.
        """
        if phase(self._signing.keys_at(apex, parent.at), parent.at) in (
            Phase.SIGNED,
            Phase.NEW_KEY,
        ):
            self.behind.pop(apex, None)
            return parent
        query = peer_key_query(self._publisher.config, apex)
        (replies,) = await query_peer_keys([query], _PEER_SECONDS, DS, flags=FLAGS_SELF_CHECK)
        seen = replies.seen
        extra = {one: ds - parent.rdatas for one, ds in seen.items() if ds is not None}
        self.behind[apex] = ", ".join(one.address for one, ds in extra.items() if ds)
        silent = [one.address for one, ds in seen.items() if ds is None]
        if silent and not self.behind[apex]:
            raise ResolverUnavailableError(f"the name server {', '.join(silent)} gives no answer")
        return replace(parent, rdatas=parent.rdatas.union(*extra.values()))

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
            dns_client = self._dns_client(_QUESTIONS_PER_SECOND)
            counts: dict[str, Counter[ParentState]] = {}
            zones = [each for each in self._signing.current.keys if isinstance(each, bytes)]
            for apex in zones:
                try:
                    await self._poll_zone(dns_client, apex, counts)
                except Exception as error:
                    self._note_failure(apex, error)
            self._of_hosted_zones = counts
            is_changing = any(map(self.is_changing, zones))
            with suppress(TimeoutError):
                async with asyncio.timeout(_FAST_POLL_SECONDS if is_changing else _POLL_SECONDS):
                    await self.wake.wait()

    def _note_failure(self, apex: Name, error: Exception) -> None:
        if self.unknown.get(apex) != str(error):
            _log.warning("event=parent_unknown zone=%s: %s", holder_text(apex), error)
        self.unknown[apex] = str(error)

    async def _poll_zone(
        self, dns_client: DnsClient | None, apex: Name, counts: dict[str, Counter[ParentState]]
    ) -> None:
        """Poll the DS at a zone's parent.

        For a customer's hosted zone, the state of its DS is also added to its profile's `counts`.
        """
        before = self.old_ds_seconds(apex)
        try:
            parent = await self._fetch_ds(dns_client, apex)
        except ResolverUnavailableError as error:
            self._note_failure(apex, error)
            since = self._failing_since.setdefault(apex, time.monotonic())
            await self._follower.follow_failed_lookup(apex, time.monotonic() - since)
            return
        self.unknown.pop(apex, None)
        self._failing_since.pop(apex, None)
        if parent is None:
            return
        await self._follower.follow_lookup(apex, parent, max(before, self.old_ds_seconds(apex)))
        keys, zone = (
            self._signing.current.keys.get(apex, ()),
            self._publisher.config.zones.get(apex),
        )
        if zone is not None and zone.hosted is not None:
            counts.setdefault(zone.hosted.profile, Counter())[compare(apex, keys, parent)] += 1

    async def _keep_counting(self) -> None:
        """Query the DS records of all domains of signed profiles, one at a time."""
        counted_at: dict[str, float] = {}
        while True:
            dns_client = self._dns_client(_QUESTIONS_PER_SECOND)
            if dns_client is None:
                self.with_old_ds.clear()
            config = self._publisher.config
            for profile in config.profiles:
                pause = _COUNT_SECONDS
                if self.is_changing(profile):
                    pause = len(config.domains) * _PAUSE_SECONDS_PER_DOMAIN
                is_due = time.monotonic() - counted_at.get(profile, -math.inf) >= pause
                if is_due and dns_client is not None and profile in self._signing.current.keys:
                    try:
                        await self._count(dns_client, profile)
                    except Exception as error:
                        _log.warning(
                            "event=parent_unknown zone=%s: %s", holder_text(profile), error
                        )
                    counted_at[profile] = time.monotonic()
            await asyncio.sleep(_FAST_POLL_SECONDS)

    async def _count(self, dns_client: DnsClient, profile: str) -> None:
        found: Counter[ParentState] = Counter()
        # During the first pass over the domains, publish the DS counts as they grow. Later passes
        # replace the counts only when they are complete.
        self._of_domains.setdefault(profile, found)
        for apex in self._members(profile):
            state = await self._look_up_member(dns_client, profile, apex)
            if state is not None and apex not in self._signing.current.keys:
                found[state] += 1
        self._of_domains[profile] = found
        await self._follower.follow_domains(profile, has_old_ds=bool(self._drop_departed(profile)))

    def _members(self, profile: str) -> Iterator[Name]:
        """Yield a profile's domains, and during a key change also its hosted zones."""
        config = self._publisher.config
        if self.is_changing(profile):
            yield from [
                apex
                for apex in self._signing.current.changing
                if isinstance(apex, bytes) and profile_of(config, apex) == profile
            ]
        yield from (apex for apex, own in config.domains.items() if own.name == profile)

    def _drop_departed(self, profile: str) -> set[Name]:
        """Return a profile's domains with the old DS, after forgetting those that have left it."""
        old = self.with_old_ds.setdefault(profile, set())
        config, is_changing = self._publisher.config, self.is_changing(profile)
        for apex in tuple(old):
            domain = config.domains.get(apex)
            own = profile_of(config, apex) if apex in config.zones else domain and domain.name
            if own != profile or not is_changing:
                old.remove(apex)
        return old

    async def _look_up_member(
        self, dns_client: DnsClient, profile: str, apex: Name
    ) -> ParentState | None:
        """Look up the DS of a profile's domain; a failure leaves what is known about it."""
        try:
            parent = await query_parent_ds(dns_client, apex, int(time.time()))
        except ResolverUnavailableError:
            return None
        keys, old = self._signing.keys_at(profile, parent.at), self.with_old_ds
        self._longest_ttls[profile] = max(self._longest_ttls.get(profile, 0), parent.ttl_seconds)
        if needs_old_key(apex, keys, parent, parent.at):
            old.setdefault(profile, set()).add(apex)
            await self._follower.follow_domains(profile, has_old_ds=True)
        else:
            old.get(profile, set()).discard(apex)
        return compare(apex, keys, parent)
