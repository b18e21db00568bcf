"""Cluster membership: exchanges votes and overrides with the other members through etcd.

One task talks to etcd and reconnects after any error. Readers never wait for that task: its state
is in plain attributes.
"""

import asyncio
import contextlib
import itertools
import json
import logging
import random
import time
import uuid
from collections.abc import Mapping, Sequence
from typing import Protocol

from rrdns.features.cluster.ballot import Ballot
from rrdns.features.cluster.etcd import Etcd, EtcdError, Event, Item, connect
from rrdns.features.cluster.keys import Keys, Member, is_readable, read_target, write_member
from rrdns.features.cluster.model import ClusterSettings
from rrdns.features.cluster.override_records import Record, Records, encode
from rrdns.features.cluster.overrides import SharedOverrides
from rrdns.features.cluster.pool import Pool
from rrdns.features.cluster.quorum import Details, Votes
from rrdns.model.targets import TargetKey
from rrdns.model.texts import printable
from rrdns.selection.overrides import NodeRole, place_text

_log = logging.getLogger("rrdns.cluster")

_RETRY_SECONDS = 0.5
_JUDGE_SECONDS = 0.25
_LATE_SECONDS = 0.02
_RENEWALS = 4
# Two servers with the same name overwrite each other's key at every renewal. A name conflict counts
# as over after this many lease periods without an overwrite.
_NAMESAKE_LEASES = 2
_MAX_KEYS = 200_000
_MAX_LOGGED_KEYS = 20
_KEY_CHARACTERS = 200


class Listener(Protocol):
    """Receives cluster events from `Membership`; called on the event loop."""

    def on_votes(self) -> None:
        """Handle a change of the other members' votes, or of the connection to etcd."""

    def on_wake(self, target: TargetKey) -> None:
        """Check a target now, because another member saw its first failure."""

    def on_override(self, place: NodeRole, record: Record) -> None:
        """Apply an override that an operator set on another member."""

    def on_reset(self, token: str, request: bytes) -> None:
        """Reset a node, because an operator asked a member to."""


class Membership:
    """This server's membership in a cluster; `run` maintains it until cancelled.

    `connected` says whether etcd is responding. `alone_since` (Unix seconds) is set once this
    member has been unable to renew its lease or publish its votes for a whole lease period. It must
    then rely on its own health checks.
    """

    def __init__(
        self, settings: ClusterSettings, name: str, version: str, listener: Listener
    ) -> None:
        self.name = name
        self.pool = Pool()
        self.connected = False
        self.alone_since: float | None = None
        self.overrides = SharedOverrides()
        self.settings = settings
        self._listener = listener
        self._self = Member(
            uuid.uuid4().hex, time.time(), version, settings.quorum, settings.sends_alerts
        )
        self._keys = Keys(settings.prefix.rstrip("/"))
        self._ballot = Ballot(self._keys, name)
        self._last_revision = 0
        self._to_write = asyncio.Event()
        self._all_shared = asyncio.Event()
        self._namesake_at = float("-inf")
        self._shown_at = time.monotonic()
        self._unwritten_since: float | None = None
        self._trouble: str | None = None
        # The error with which a reachable etcd is rejecting writes, if any.
        self._refusal: str | None = None
        self._invalid_keys: set[str] = set()

    @property
    def members(self) -> Mapping[str, Member]:
        """The members by name, including this one once it is registered in etcd."""
        return self.pool.members

    @property
    def trouble(self) -> str | None:
        """The current etcd connection or write error, or None if etcd works."""
        return self._trouble or self._refusal

    @property
    def alone(self) -> bool:
        """Whether this member is cut off and must rely on its own health checks."""
        return self.alone_since is not None

    @property
    def votes(self) -> Mapping[str, Votes]:
        """The votes by member; this member's own are included even before they reach etcd."""
        return {**self.pool.ballots, self.name: self._ballot.votes}

    @property
    def details(self) -> Mapping[str, Details]:
        """Each member's evidence on the targets that have not passed everything."""
        return {**self.pool.details, self.name: self._ballot.details}

    @property
    def damped(self) -> Mapping[str, frozenset[TargetKey]]:
        """The targets that each member's flap damping would keep out of DNS."""
        return {**self.pool.damped, self.name: self._ballot.damped}

    # --- publishing this server's state ---------------------------------------------------------

    def cast(self, votes: Votes, details: Details) -> None:
        """Replace this member's votes; it abstains on targets that are not listed."""
        if (votes, details) != (self._ballot.votes, self._ballot.details):
            self._ballot.votes, self._ballot.details = dict(votes), dict(details)
            self._to_write.set()

    def damp(self, targets: frozenset[TargetKey]) -> None:
        """Publish the targets that this member's flap damping would keep out of DNS."""
        if targets != self._ballot.damped:
            self._ballot.damped = targets
            self._to_write.set()

    def wake(self, target: TargetKey) -> None:
        """Ask the other members to run a health check on a target immediately."""
        self._ballot.wakes.add(target)
        self._to_write.set()

    def publish_sent_alerts(self, alerts: frozenset[str]) -> None:
        """Publish the alerts that this member has sent on behalf of the cluster."""
        if alerts != self._ballot.sent_alerts:
            self._ballot.sent_alerts = alerts
            self._to_write.set()

    def publish(self, overrides: Records) -> None:
        """Schedule overrides for writing to etcd."""
        self.overrides.applied.update(overrides)
        self._to_write.set()

    async def share(self, overrides: Records, seconds: float) -> str | None:
        """Publish overrides and wait up to `seconds` for etcd; return the error, or None."""
        self.publish(overrides)
        try:
            async with asyncio.timeout(seconds if self.connected else 0.0):
                while not self.overrides.are_shared(overrides):
                    self._all_shared.clear()
                    await self._all_shared.wait()
        except TimeoutError:
            return self.trouble or "etcd does not answer"
        return None

    def has_seen(self, revision: int) -> bool:
        """Return whether this member has applied all overrides up to an etcd revision."""
        return self._ballot.seen >= revision

    async def late(self, seconds: float) -> Sequence[str]:
        """Wait up to `seconds` for peers to apply all overrides; return those that did not."""
        until = time.monotonic() + seconds
        while True:
            late = self.pool.late(max(self.overrides.revisions.values(), default=0))
            late = [name for name in late if name != self.name]
            if not late or time.monotonic() >= until:
                return late
            await asyncio.sleep(_LATE_SECONDS)

    def refresh(self, overrides: Records) -> None:
        """Schedule overrides for rewriting with their current age and remaining time."""
        self.overrides.refresh(overrides)
        self._to_write.set()

    # --- maintaining the connection to etcd -----------------------------------------------------

    async def run(self) -> None:
        """Stay a member until cancelled; cancelling withdraws the votes immediately."""
        judging = asyncio.create_task(self._keep_judging(), name="cluster-judge")
        try:
            for endpoint in itertools.cycle(self.settings.etcd.endpoints):
                try:
                    async with connect(self.settings.etcd, endpoint) as etcd:
                        await self._run_session(etcd)
                except (EtcdError, OSError, ValueError) as error:
                    self._log_connection(f"{endpoint}: {error}")
                self._disconnect()
                await asyncio.sleep(_RETRY_SECONDS * (0.5 + random.random()))  # noqa: S311
        finally:
            judging.cancel()

    async def _run_session(self, etcd: Etcd) -> None:
        """Join the cluster over one connection, and stay until an EtcdError is raised."""
        lease = await etcd.grant(self.settings.lease_seconds)
        try:
            revision = await self._catch_up(etcd)
            await etcd.write({self._keys.member(self.name): write_member(self._self)}, lease)
            # Our earlier votes are tied to the previous lease, so rewrite or delete each one.
            earlier = (self.pool.votes.get(self.name, {}), self.pool.details.get(self.name, {}))
            self._ballot.resend_all(itertools.chain(*earlier))
            self._shown_at = time.monotonic()
            self._to_write.set()
            self._log_connection(None)
            self.connected = True
            self._listener.on_votes()
            async with asyncio.TaskGroup() as group:
                group.create_task(self._keep_renewing(etcd, lease))
                group.create_task(self._keep_writing(etcd, lease))
                group.create_task(self._keep_watching(etcd, revision))
        except ExceptionGroup as group:
            # Do not revoke the lease: the votes stay valid until it expires, and a quick reconnect
            # moves them to a new lease.
            raise group.exceptions[0] from None
        except asyncio.CancelledError:
            # No shield: a second cancellation closes the connection, which ends the call anyway.
            with contextlib.suppress(EtcdError):
                await etcd.revoke(lease)
            raise

    async def _keep_renewing(self, etcd: Etcd, lease: int) -> None:
        while True:
            await asyncio.sleep(self.settings.lease_seconds / _RENEWALS)
            await etcd.renew(lease)
            self._shown_at = time.monotonic()
            registered = self.pool.members.get(self.name)
            if registered is None or registered.id != self._self.id:
                self._note_namesake(registered)
                await etcd.write({self._keys.member(self.name): write_member(self._self)}, lease)
                if registered is None:
                    # The member key was deleted externally, and perhaps the votes too.
                    self._ballot.resend_all()
                    self._to_write.set()

    def _note_namesake(self, namesake: Member | None) -> None:
        """Record that another server uses this name, and log it once per conflict."""
        if namesake is None:
            return
        if not self.name_taken:
            _log.error(
                "event=cluster_name_taken name=%s: another server has the same name, so their"
                " votes are mixed up: set cluster.name on one of them",
                self.name,
            )
        self._namesake_at = time.monotonic()

    @property
    def name_taken(self) -> bool:
        """Whether another server of the cluster uses this server's name."""
        return time.monotonic() - self._namesake_at < _NAMESAKE_LEASES * self.settings.lease_seconds

    def _disconnect(self) -> None:
        if self.connected:
            self.connected = False
            self._listener.on_votes()

    def _log_connection(self, error_text: str | None) -> None:
        before, self._trouble = self._trouble, error_text
        if error_text is not None and before is None:
            _log.warning("event=cluster_disconnected %s", error_text)
        elif error_text is None:
            _log.info(
                "event=cluster_connected name=%s members=%d",
                self.name,
                len({self.name, *self.pool.members}),
            )

    async def _keep_judging(self) -> None:
        """Keep `alone_since` up to date, and report when this member is cut off or rejoins."""
        while True:
            await asyncio.sleep(_JUDGE_SECONDS)
            since = self._shown_at
            if self._unwritten_since is not None:
                since = min(since, self._unwritten_since)
            alone = time.monotonic() - since > self.settings.lease_seconds
            if alone != self.alone:
                self.alone_since = time.time() if alone else None
                if alone:
                    _log.error("event=cluster_alone: this server uses only its own health checks")
                else:
                    _log.info("event=cluster_rejoined")
                self._listener.on_votes()

    # --- writing votes and overrides to etcd ----------------------------------------------------

    async def _keep_writing(self, etcd: Etcd, lease: int) -> None:
        while True:
            await self._to_write.wait()
            self._to_write.clear()
            try:
                await self._ballot.write(etcd, lease)
                await self._write_overrides(etcd)
                self._unwritten_since = self._refusal = None
            except EtcdError as error:
                if not error.full:
                    raise
                self._refusal = str(error)
                # An etcd whose database is full rejects writes but still renews leases, so peers
                # keep counting our outdated votes. Record when writes began to fail, so that this
                # member can declare itself cut off.
                if self._unwritten_since is None:
                    self._unwritten_since = time.monotonic()
                    # Log only a full database. etcd uses the same status for "too many requests",
                    # which is harmless if it passes within a lease period.
                    if "space" in str(error):
                        _log.error("event=cluster_full: etcd rejects writes: %s", error)
                self._to_write.set()
                await asyncio.sleep(_RETRY_SECONDS)

    async def _write_overrides(self, etcd: Etcd) -> None:
        """Write the overrides that etcd lacks; after a write conflict, the later order wins."""
        for place, record, revision in self.overrides.unshared():
            text = place_text(place)
            item = await etcd.replace(self._keys.override(text), encode(record), revision)
            if (new := self.overrides.follow(text, item)) is not None:
                self._listener.on_override(*new)
        self._all_shared.set()

    # --- reading the cluster's state from etcd --------------------------------------------------

    async def _catch_up(self, etcd: Etcd) -> int:
        """Read all keys, reconcile local and stored overrides, and return the revision."""
        revision, items = await etcd.read(self._keys.root)
        if len(items) > _MAX_KEYS:
            raise EtcdError(f"there are {len(items)} keys below {self._keys.root}")
        self.pool = self.pool.emptied()
        overrides: dict[str, Item] = {}
        for key, item in items.items():
            self._log_if_invalid(key, item)
            kind, rest = self._keys.split(key)
            if kind == "orders":
                overrides[rest] = item
            else:
                self.pool.take(kind, rest, item)
        if revision < self._last_revision:
            _log.warning(
                "event=cluster_restored: the data in etcd has reverted to an older revision"
            )
        self._last_revision = self._ballot.seen = revision
        for place, record in self.overrides.catch_up(overrides).items():
            self._listener.on_override(place, record)
        return revision

    async def _keep_watching(self, etcd: Etcd, revision: int) -> None:
        silence = self.settings.lease_seconds / 2
        async for events in etcd.watch(self._keys.root, revision + 1, silence):
            for event in events:
                self._follow(event)
            self._listener.on_votes()

    def _follow(self, event: Event) -> None:
        kind, rest = self._keys.split(event.key)
        if event.item is not None:
            self._log_if_invalid(event.key, event.item)
            self._last_revision = max(self._last_revision, event.item.revision)
        if kind == "orders":
            if (new := self.overrides.follow(rest, event.item)) is not None:
                self._listener.on_override(*new)
            if event.item is not None:
                self._ballot.seen = event.item.revision
            # Wake the task that writes to etcd. It publishes the revision up to which this member
            # has applied overrides, and restores an override whose key was deleted.
            self._to_write.set()
        elif kind == "resets":
            if event.item is not None and "/" not in rest:
                self._listener.on_reset(rest, event.item.value)
        elif kind == "wakes":
            target = read_target(rest)
            if event.item is not None and target and event.item.value != self.name.encode():
                self._listener.on_wake(target)
        else:
            self.pool.take(kind, rest, event.item)

    def _log_if_invalid(self, key: str, item: Item) -> None:
        """Log a key that is ignored because it cannot be read, once, and only the first few."""
        if is_readable(*self._keys.split(key), item.value):
            self._invalid_keys.discard(key)
        elif key not in self._invalid_keys and len(self._invalid_keys) < _MAX_LOGGED_KEYS:
            self._invalid_keys.add(key)
            _log.warning(
                "event=cluster_key_ignored key=%s: the key or its value is invalid; check whether"
                " another program writes below cluster.prefix",
                json.dumps(printable(key, _KEY_CHARACTERS)),
            )
