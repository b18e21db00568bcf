"""Takes the steps of a key change that depend on other servers, and says what they wait for.

The answers of the name servers (`RolloverPeers`) and of the parents (`Parents`) go through the
rules in `evidence`. The results go into the key files and to `Signing`.
"""

import asyncio
import logging
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import AsyncExitStack
from dataclasses import replace
from pathlib import Path

from rrdns.features.dnssec import evidence
from rrdns.features.dnssec.evidence import HELD, Decision
from rrdns.features.dnssec.first_keys import key_mismatch_message
from rrdns.features.dnssec.key_directory import KeyDirectory, KeyFileError
from rrdns.features.dnssec.keys import Key
from rrdns.features.dnssec.parent_watch import Parents
from rrdns.features.dnssec.rollover import (
    Parent,
    ParentState,
    Phase,
    compare,
    phase,
)
from rrdns.features.dnssec.rollover_peers import Answers, RolloverPeers
from rrdns.features.dnssec.service import Signing
from rrdns.features.dnssec.shared_keys import new_key_seconds, profile_of
from rrdns.features.dnssec.signed_zone_list import holder_text
from rrdns.features.dnssec.zones import Holder
from rrdns.model.abridged import abridged
from rrdns.model.names import Name
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher

_log = logging.getLogger("rrdns")

_SHOWN = 5

# Takes a zone or profile, its keys, its confirmed time and the current time; see `evidence`.
Rule = Callable[[Holder, Sequence[Key], int, int], Decision]


def old_ds_text(domains: Collection[Name]) -> str:
    """Return the message that names a profile's domains that still have the old DS."""
    names = abridged(sorted(map(holder_text, domains)), _SHOWN)
    return (
        f"the parent still has the old DS of {names}: have it changed at the registrar, or remove"
        " the domain from the profile, and then confirm again"
    )


class RolloverSteps(Component):
    """Confirms, delays or cancels the scheduled steps; hold `lock` to change any key."""

    def __init__(self, publisher: Publisher, signing: Signing) -> None:
        self.lock = asyncio.Lock()
        self.parents = Parents(publisher, signing, self)
        self.peers = RolloverPeers(publisher, signing, self._follow_servers)
        self._publisher = publisher
        self._signing = signing
        # The zones and profiles whose failed write is logged already: each poll tries it again.
        self._unwritten: set[Holder] = set()

    async def start(self, stack: AsyncExitStack) -> None:
        """Start polling the parents and the other name servers."""
        await self.parents.start(stack)
        await self.peers.start(stack)

    async def write(self, changed: Iterable[Key]) -> None:
        """Write the keys of one step to their files, all or none; raises KeyFileError."""
        directory = KeyDirectory(Path(self._publisher.config.dnssec.keys or ""))
        keys = []
        for key in changed:
            timing = key.timing
            if timing.sync_publish == HELD:
                # This first key is rolled or withdrawn before it was in CDS, so it never will be.
                timing = replace(timing, sync_publish=timing.sync_delete)
            keys.append(replace(key, timing=timing))
        await asyncio.to_thread(directory.write, *keys)

    async def confirm(self, times: Mapping[Holder, int]) -> None:
        """Set the times up to which steps are confirmed, and serve the keys as they are now."""
        self._signing.confirm(times)
        await self._signing.renew()

    # --- following the evidence -----------------------------------------------------------------

    async def follow_lookup(self, apex: Name, parent: Parent, ttl_seconds: int) -> None:
        """Schedule, confirm or cancel the removal of a zone's old key."""
        await self._decide(
            [apex],
            lambda _, keys, confirmed, now: evidence.follow_lookup(
                apex, keys, confirmed, parent, ttl_seconds, now
            ),
        )

    async def follow_failed_lookup(self, apex: Name, silent_seconds: float) -> None:
        """Cancel the removal of a zone's old key if its DS has been unknown for too long."""
        await self._decide(
            [apex],
            lambda _, keys, confirmed, now: evidence.follow_failed_lookup(
                keys, confirmed, silent_seconds, now
            ),
        )

    async def follow_domains(self, profile: str, *, has_old_ds: bool) -> None:
        """Confirm or cancel the removal of a profile's old key."""
        await self._decide(
            [profile],
            lambda _, keys, confirmed, now: evidence.follow_domains(
                keys, confirmed, now, has_old_ds=has_old_ds
            ),
        )

    async def _follow_servers(self, answers: Mapping[Holder, Answers]) -> None:
        def rule(holder: Holder, keys: Sequence[Key], confirmed: int, now: int) -> Decision:
            seen, silent_seconds = answers[holder]
            keys_seen = list(seen.values())
            if self._asks_for_nothing(holder, keys, now):
                keys_seen = [each for each in keys_seen if each is not None]
            old_seconds = new_key_seconds(self._publisher.config, holder)
            return evidence.follow_servers(
                keys, confirmed, keys_seen, silent_seconds, old_seconds, now
            )

        await self._decide(answers, rule)

    def _asks_for_nothing(self, holder: Holder, keys: Sequence[Key], now: int) -> bool:
        """Return whether a first key's step changes nothing: no CDS, or the parent has its DS."""
        if phase(keys, now) is not Phase.SIGNED:
            return False
        if not self._publisher.config.dnssec.cds:
            return True
        return isinstance(holder, bytes) and (
            compare(holder, keys, self.parents.parents.get(holder)) is ParentState.MATCH
        )

    async def _decide(self, holders: Iterable[Holder], rule: Rule) -> None:
        async with self.lock:
            now, times = int(time.time()), dict[Holder, int]()
            for holder in holders:
                if holder not in self._signing.current.changing:
                    continue
                keys = self._signing.keys_at(holder, now)
                confirmed = self._signing.confirmed(holder, now)
                decision = rule(holder, keys, confirmed, now)
                is_written = await self._try_to_write(holder, keys, decision.changed, now)
                if is_written or decision.confirmed != confirmed:
                    times[holder] = decision.confirmed
            if times:
                await self.confirm(times)

    async def _try_to_write(
        self, holder: Holder, keys: Sequence[Key], changed: Sequence[Key], now: int
    ) -> bool:
        """Write the changed keys if that is possible. Otherwise their step stays held."""
        if not changed:
            return False
        profile = profile_of(self._publisher.config, holder)
        of_profile = self._signing.current.scheduled.get(profile or "", ())
        ending = {key.dnskey for key in of_profile if key.timing.delete is not None}
        if any(key.dnskey in ending and key.timing.delete is None for key in changed):
            # A hosted zone would copy the time of the removal from its profile again.
            return False
        try:
            await self.write(changed)
        except KeyFileError as error:
            if holder not in self._unwritten:
                _log.warning("event=signing_failed zone=%s: %s", holder_text(holder), error)
            self._unwritten.add(holder)
            return False
        self._unwritten.discard(holder)
        merged = {key.dnskey: key for key in (*keys, *changed)}
        before, after = phase(keys, now), phase(list(merged.values()), now)
        if after in (Phase.OLD_KEY, Phase.LEAVING):
            _log.info("event=parent_followed zone=%s", holder_text(holder))
        elif after is not before:
            _log.warning(
                'event=key_step_undone zone=%s: back from "%s" to "%s"; see rrdns dnssec status',
                holder_text(holder),
                before,
                after,
            )
        return True

    # --- what a step waits for ------------------------------------------------------------------

    def obstacle(self, holder: Holder) -> str | None:
        """Describe a fault that stops a key change, with its remedy; None if there is none."""
        if holder not in self._signing.current.changing:
            return None
        return self.silent_servers_text(holder) or self._parent_text(holder)

    def waiting_text(self, holder: Holder) -> str | None:
        """Describe a normal wait whose end the key files do not show; None if there is none."""
        current = self._signing.current
        if holder not in current.changing:
            return None
        if isinstance(holder, str) and (old := self.parents.with_old_ds.get(holder)):
            return old_ds_text(old)
        keys = self._signing.keys_at(holder, int(time.time()))
        if any(key.timing.delete == HELD for key in keys):
            return "the old key is removed once a lookup confirms that its DS is gone"
        return self.key_wait_text(holder) if keys != current.scheduled[holder] else None

    def key_wait_text(self, holder: Holder) -> str | None:
        """Describe why the parent must not have the new DS yet, unless only caches delay it."""
        now = int(time.time())
        keys = self._signing.keys_at(holder, now)
        seen = self.peers.answers.get(holder, Answers({})).seen
        lacking = {one: each for one, each in seen.items() if evidence.lacks_key(each, keys, now)}
        text = key_mismatch_message(self._publisher.config, holder, lacking, keys)
        text = text or self.silent_servers_text(holder)
        if text is None and any(key.timing.sync_publish == HELD for key in keys):
            return "the new DS can be submitted once all name servers have shown the new key"
        return text

    def silent_servers_text(self, holder: Holder) -> str | None:
        """Name the silent servers that a new DS waits for; safe on any event loop."""
        current, now = self._signing.current, int(time.time())
        answers, keys = self.peers.answers.get(holder), current.keys.get(holder, ())
        if answers is None or not answers.silent or self._asks_for_nothing(holder, keys, now):
            return None
        if not evidence.awaits_servers(keys, self._signing.confirmed(holder, now)):
            return None
        is_brief = answers.silent_seconds < evidence.SILENCE_SECONDS and holder not in current.held
        if is_brief and phase(keys, now) is Phase.SIGNED:
            # During a first installation, the other servers are often not running yet.
            return None
        name = holder_text(holder)
        return (
            f"{answers.silent} does not answer for {name}, so the new DS must wait: bring that"
            " server back with a copy of the key files. If it has them, is gone for good, or is"
            f" this server behind NAT, run `rrdns dnssec roll {name} --key-seen`"
        )

    def _parent_text(self, holder: Holder) -> str | None:
        if isinstance(holder, str):
            return None
        name, now = holder_text(holder), int(time.time())
        keys = self._signing.current.keys[holder]
        current = phase(keys, now)
        if current in (Phase.SIGNED, Phase.NEW_KEY):
            return None
        if behind := self.parents.behind.get(holder):
            return (
                f"{behind} still serves the old DS of {name}: copy this server's key files there,"
                " and reload there"
            )
        is_scheduled = current in (Phase.OLD_KEY, Phase.LEAVING)
        is_vouched_for = is_scheduled and not evidence.awaits_parent(
            keys, self._signing.confirmed(holder, now)
        )
        if holder not in self.parents.unknown or is_vouched_for:
            return None
        is_roll = current in (Phase.NEW_DS, Phase.OLD_KEY)
        command = f"roll {name} --ds-seen" if is_roll else f"withdraw {name} --ds-gone"
        return (
            f"the DS of {name} cannot be looked up, so its old key stays:"
            f" {self.parents.unknown[holder]}. Fix that, or check that the old DS is gone from the"
            f" parent and run `rrdns dnssec {command}`"
        )
