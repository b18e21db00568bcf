"""Decides whether this server's catalog may replace another, and repairs a secondary's catalog.

`catalog_changes.py` explains what the decision does to the serial. The evidence is the peers'
catalogs, the secondaries' transfers, and the zones that the secondaries lack.
"""

import logging
import time
from collections.abc import Collection, Iterator, Mapping

from rrdns.features.secondaries.catalog_changes import is_provisional
from rrdns.features.secondaries.model import Listing, Version
from rrdns.features.secondaries.peer_queries import PeerVersions
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import Name, to_bare_text
from rrdns.model.serials import is_newer
from rrdns.model.settings import Config
from rrdns.service.serials import may_miss_changes
from rrdns.status.concerns import Concern, Level

_log = logging.getLogger("rrdns")

# A secondary needs time to add new zones, and a peer to get the same change.
GRACE_SECONDS = 8.0
# The pause after a repair doubles up to the second value, since the cause may be on the secondary.
_FIRST_PAUSE_SECONDS, _LONGEST_PAUSE_SECONDS = 15.0, 3600.0
_MIN_LOST = 3
# How much later than a peer this server may transfer a new zone from a primary.
_TRANSFER_SECONDS = 60.0


class CatalogWatch:
    """Weighs the evidence about this server's catalog; `now` is always in monotonic seconds."""

    def __init__(self, *, has_own_history: bool) -> None:
        self._has_own_history = has_own_history
        self._is_confirmed = False
        # Our catalog may have changes that its low serial has kept from the secondaries.
        self._has_unpublished = False
        # Our catalog changed while a peer was silent, so that peer's higher serial proves nothing.
        self._has_changed_alone = False
        self._peers: PeerVersions = {}
        self._ours = Version(0, 0, b"")
        self._larger_since: float | None = None
        # Since when each secondary has lacked zones without transferring any.
        self._lacking: dict[Endpoint, float] = {}
        self._pause_seconds = _FIRST_PAUSE_SECONDS
        self._repair_at = float("-inf")

    def note_peers(self, ours: Version, peers: PeerVersions, now: float) -> None:
        """Record our catalog and the peers' ones, and confirm ours if none of them is better."""
        if not self._ours.digest:
            self._has_unpublished = not peers and not self._has_own_history
        elif ours.digest != self._ours.digest and not self._is_confirmed:
            self._has_unpublished = True
            self._has_changed_alone |= not all(self._peers.values())
        self._ours, self._peers = ours, peers
        if self.is_outnumbered:
            self._is_confirmed = False
            self._larger_since = now if self._larger_since is None else self._larger_since
            return
        self._larger_since = None
        if peers:
            self._is_confirmed |= all(map(self._confirms, peers.values()))
        else:
            self._is_confirmed |= self._has_own_history and self._is_established()

    @property
    def is_outnumbered(self) -> bool:
        """Whether a peer's catalog has more members than ours, and is not the older one."""
        return bool(self._larger())

    def note_complete(self) -> None:
        """Record that the secondaries were checked, and lack no zone."""
        self._has_unpublished = False

    def confirm(self) -> None:
        """Record that the operator has accepted our catalog, or that all secondaries took it."""
        self._is_confirmed = True

    def is_current(self, config: Config) -> bool:
        """Return whether changes of our catalog may replace the catalogs of other servers."""
        return not self.is_outnumbered and (self._is_confirmed or not may_miss_changes(config))

    def note_lacking(self, secondaries: Collection[Endpoint], now: float) -> None:
        """Record the secondaries that lack zones, and have made no progress since the last call."""
        self._lacking = {each: self._lacking.get(each, now) for each in secondaries}
        if not secondaries and now > self._repair_at:
            self._pause_seconds = _FIRST_PAUSE_SECONDS

    def is_lacking(self, secondary: Endpoint, now: float) -> bool:
        """Return whether a secondary has lacked zones for longer than it needs to add them."""
        return now - self._lacking.get(secondary, now) >= GRACE_SECONDS

    def needs_repair(
        self, config: Config, lost: Mapping[Endpoint, int], sampled: int, now: float
    ) -> bool:
        """Return whether to publish our catalog again, and if so, start a pause.

        `lost` says how many of `sampled` random members each secondary lacks. A secondary may
        rightly lack a few, which a peer has removed. So that is repaired only if no other server
        can know better. The loss of most members is repaired unless a peer has as many others.
        """
        most = max((lost[each] for each in lost if self.is_lacking(each, now)), default=None)
        if most is None or config.unloaded or now < self._repair_at:
            return False
        ours, peers = self._ours, self._peers.values()
        is_disputed = any(
            each is not None and each.digest != ours.digest and each.members >= ours.members
            for each in peers
        )
        is_agreed = bool(peers) and all(each and each.digest == ours.digest for each in peers)
        has_news = self._has_unpublished and self.is_current(config) and all(peers)
        is_sure = is_agreed or (has_news and not is_disputed)
        is_emptied = most >= _MIN_LOST and 2 * most > sampled and not is_disputed
        if not is_sure and not (is_emptied and (self._is_established() or self.is_current(config))):
            return False
        self._repair_at = now + self._pause_seconds
        self._pause_seconds = min(2 * self._pause_seconds, _LONGEST_PAUSE_SECONDS)
        _log.warning("event=catalog_republished: a secondary lacks zones that this server has")
        return True

    def concerns(
        self, config: Config, listing: Listing, missing: Mapping[Endpoint, set[Name]], now: float
    ) -> Iterator[Concern]:
        """Yield what the catalog waits for and which zones are missing, with the remedies."""
        accept = f"`rrdns domain accept {to_bare_text(listing.catalog.name)}`"
        # A peer may have polled a list a whole interval before this server will.
        lags = [getattr(each.origin, "refresh", 0.0) for each in config.sources.others]
        if config.intake.feeds:
            lags.append(_TRANSFER_SECONDS)
        patience_seconds = GRACE_SECONDS + max(lags, default=0.0)
        if config.unloaded:
            sources = ", ".join(sorted(config.unloaded))
            text = (
                f"this server's catalog replaces no other on the secondaries until {sources} has"
                " loaded: repair that source, or remove it from the configuration"
            )
            yield Concern(Level.WARNING, text)
        elif self._larger_since is not None and now - self._larger_since >= patience_seconds:
            peer, members = max(self._larger().items(), key=lambda each: each[1])
            text = (
                f"the catalog of {peer} has {members:,} zones and this server's has"
                f" {self._ours.members:,}, so the secondaries keep the larger one: give both"
                f" servers the same domains, or run {accept} if this server is right"
            )
            yield Concern(Level.WARNING, text)
        for secondary, names in missing.items():
            if names and self.is_lacking(secondary, now):
                name = to_bare_text(next(iter(names)))
                text = (
                    f"the secondary {secondary} does not serve {name}: if this server has all"
                    f" domains, run {accept}; otherwise update its domain lists"
                )
                yield Concern(Level.WARNING, text)

    def _confirms(self, peer: Version | None) -> bool:
        """Return whether a peer's catalog shows that this server has missed no change."""
        if peer is None or peer.members > self._ours.members:
            return False
        # A server that was away has more members if it missed more removals than additions.
        is_later = is_newer(peer.serial, self._ours.serial) and not self._has_changed_alone
        return peer.digest == self._ours.digest or not is_later

    def _larger(self) -> dict[Endpoint, int]:
        return {
            peer: version.members
            for peer, version in self._peers.items()
            if version is not None
            and version.members > self._ours.members
            and not is_newer(self._ours.serial, version.serial)
        }

    def _is_established(self) -> bool:
        return not is_provisional(self._ours.serial, int(time.time()))
