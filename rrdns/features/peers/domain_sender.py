"""Passes the changes of the API's domain list on to the peers.

A peer never passes a change on, and applies it without waiting for its own peers. So servers that
get the same change at the same moment neither echo it nor wait for each other.
"""

import asyncio
import logging
import re
import secrets
import time
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, field, replace
from itertools import batched, chain
from math import inf
from typing import Final, NamedTuple, cast

from rrdns.config.lists.name_validation import ListChange
from rrdns.features.peers.domain_receiver import DomainReceiver
from rrdns.features.peers.messages import (
    DomainOptions,
    DomainsPart,
    Hello,
    PeerReply,
    with_defaults,
)
from rrdns.features.peers.model import PEERS
from rrdns.features.peers.servers import Server, Servers, is_secondary, report
from rrdns.model.abridged import some_domains
from rrdns.model.domains import NO_DOMAINS
from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import RefusedError
from rrdns.model.names import Name, from_text, to_bare_text
from rrdns.model.node_reports import CommandReport, ResendReport
from rrdns.model.sources import API
from rrdns.model.zones import Profile
from rrdns.process.tasks import Tasks
from rrdns.service.features import Context
from rrdns.service.lists.domain_log import warn_by_name

_log = logging.getLogger("rrdns")

# The names of one request. A server reads only 4,096 bytes of a query, including the signature.
_PART: Final = re.compile("(.{1,3400})(?: |$)")
# About 25,000 names, which a peer must save and publish before the request times out. A write for
# each part would triple its work.
_PARTS_PER_WRITE: Final = 128
# How long a change is remembered at least. Only a request in transit could undo a removal unseen,
# because a peer that has missed one is logged.
_CHANGED_SECONDS: Final = 86_400.0
_REMOVED_SECONDS: Final = 600.0
# Checking so many stamps blocks the main loop for about 2 ms.
_STAMPS_PER_STEP: Final = 2000
# A server allows each client 50 connections by default.
_AT_ONCE: Final = 16
# The pauses between the probes of a peer that is silent, and of one that replies with an error.
_SILENT_SECONDS: Final = 0.5
_FAILING_SECONDS: Final = 5.0
_HELLO: Final = Hello(op="hello")
# Unlike a greeting, this also fails while the peer cannot change its list.
_PROBE: Final = DomainsPart(op="domains", profile=None, token="", parts=1, names="")
_LATER: Final = "an addition is sent once that is fixed, unless this server restarts first"
_REPEAT: Final = (
    "repeat a removal once that is fixed, without --profile, unless the domain was added again"
)
_THERE: Final = "run the removal on that server, once another of its lists has %s"
_REFUSED: Final = (
    "event=other_server_refused server=%s: it refused a missed addition: %s; once that is fixed,"
    " repeat the command"
)
_WAITING: Final = "event=other_server_refused server=%s: it lacks the profile %s; %s"
_MISSED: Final = "event=other_server_missed server=%s change=%s names=%s%s"
_REVIVED: Final = (
    "if this server has missed a removal, that domain is back on the peers: check the added names,"
    " and run `rrdns domain remove` for cancelled ones"
)


class _Made(NamedTuple):
    """When a change was made: the time here, and the last one that each peer had told."""

    here: float
    heard: Mapping[str, float]


@dataclass(slots=True)
class _Batch:
    changes: dict[Name, Profile | None] = field(default_factory=dict)
    made: dict[Name, _Made] = field(default_factory=dict)
    shared: set[Name] = field(default_factory=set)
    warnings: set[str] = field(default_factory=set)
    outcome: CommandReport | None = None


class DomainSender:
    """Sends changes to the peers in the order in which this server has made them."""

    def __init__(self, context: Context, servers: Servers, receiver: DomainReceiver) -> None:
        self.tasks = Tasks()
        self._publisher = context.publisher
        self._domains = context.domains
        self._servers = servers
        self._receiver = receiver
        self._next = _Batch()
        self._sending = asyncio.Lock()
        # The peers that commands skip, so that only the first one waits for a timeout.
        self._silent: set[Endpoint] = set()
        # The names whose changes each peer has missed, and when. `_catch_up` runs for each key.
        self._missed: dict[Endpoint, dict[Name, _Made]] = {}

    async def pass_on(self, done: ListChange) -> ListChange:
        """Repeat a change on all peers, if there is a secret; return it with their replies.

        The calls that arrive during one exchange share the next one, and its outcome.
        """
        if PEERS.of(self._publisher.config).secret is None or not done.for_peers:
            return done
        batch, made = self._next, _Made(time.monotonic(), self._receiver.heard)
        batch.changes.update(done.for_peers)
        batch.made.update(dict.fromkeys(done.for_peers, made))
        batch.shared.difference_update(done.for_peers)
        batch.shared.update(done.shared)
        batch.warnings.update(done.warnings)
        async with self._sending:
            if batch.outcome is None:
                self._next = _Batch()
                batch.outcome = await self._send(batch)
        # A peer's warning starts with its address, and often only repeats one of ours.
        theirs = batch.outcome["warnings"]
        news = (each for each in theirs if each.partition(": ")[2] not in batch.warnings)
        return replace(done, warnings=[*done.warnings, *news], peers=batch.outcome["servers"])

    async def resend(self) -> ResendReport:
        """Give the peers the API's domains that they do not serve. Raises RefusedError.

        This server may be the stale one. So no profile is changed, nothing is left for later, and
        the report names each domain that a peer lacked.
        """
        async with self._sending:
            peers = await self._exchange(self._entries().items(), only_new=True)
        if not (peers := self._counted(peers)) or not PEERS.of(self._publisher.config).secret:
            raise RefusedError("no peer takes changes: set peers.servers and peers.secret_file")
        done = _report(peers)
        if done["changed"]:
            done["warnings"].append(_REVIVED)
        return {**done, "added": {peer.name: _changed(peer.reply) for peer in peers}}

    async def forget_changes(self) -> None:
        """Drop the stamps of old changes now and then, unless a peer is behind."""
        while True:
            await asyncio.sleep(_REMOVED_SECONDS)
            entries, stamps, now = self._entries(), self._domains.api.stamps, time.monotonic()
            for some in batched(() if self._missed else [*stamps], _STAMPS_PER_STEP):
                for name in some:
                    seconds = _CHANGED_SECONDS if name in entries else _REMOVED_SECONDS
                    if now - stamps[name].sent > seconds:
                        del stamps[name]
                await asyncio.sleep(0)

    def _entries(self) -> Mapping[Name, Profile]:
        return self._domains.served().lists.get(API, NO_DOMAINS)

    async def _exchange(
        self,
        changes: Iterable[tuple[Name, Profile | None]],
        shared: Set[Name] = frozenset(),
        *,
        only_new: bool = False,
    ) -> list[Server]:
        options = DomainOptions(by=self._servers.instance, time=time.monotonic(), only_new=only_new)
        requests = await asyncio.to_thread(_requests, changes, {}, shared, options)
        _, *peers = await self._servers.greet(_HELLO, self._silent)
        await asyncio.gather(*(_send_to(peer, requests) for peer in peers))
        return peers

    def _counted(self, peers: Iterable[Server]) -> list[Server]:
        """Omit the secondaries that take no requests: they get the domains by zone transfer."""
        config = self._publisher.config
        return [
            peer
            for peer in peers
            if not (peer.error and peer.endpoint and is_secondary(config, peer.endpoint))
        ]

    async def _send(self, batch: _Batch) -> CommandReport:
        changes, made, shared = batch.changes, batch.made, batch.shared
        peers = await self._exchange(changes.items(), shared)
        for earlier in self._missed.values():
            for name in changes:
                earlier.pop(name, None)
        counted, failed = self._counted(peers), [peer for peer in peers if peer.error]
        for peer in peers:
            missed, lacks = changes, peer.reply["lacks"]
            if peer.error is None and lacks:
                missed = {name: new for name, new in changes.items() if new and new.name in lacks}
                peer.error = "; ".join(dict.fromkeys(peer.reply["refusals"]))
            if peer.error is None or (endpoint := peer.endpoint) is None:
                continue
            # A peer that was only skipped may have answered a probe meanwhile.
            if peer.is_silent and peer.call is not None:
                self._silent.add(endpoint)
            if endpoint not in self._missed:
                self._missed[endpoint] = {}
                self.tasks.start(self._catch_up(endpoint), "missed-domains")
            if peer in counted:
                self._missed[endpoint].update((name, made[name]) for name in missed)
                others = (profile for name, profile in missed.items() if name not in shared)
                advice = {_REPEAT if profile is None else _LATER for profile in others}
                peer.error = "; ".join([peer.error, *sorted(advice)])
        for peer in counted:
            removed = () if peer in failed else _changed(peer.reply)
            if len(removed) < len(shared):
                left = shared - {*map(from_text, removed)}
                errors = [peer.error] if peer.error else peer.reply["refusals"]
                peer.error = "; ".join([*errors, _THERE % some_domains(left, len(left))])
        return _report(counted)

    async def _catch_up(self, endpoint: Endpoint) -> None:
        """Probe a peer until it takes changes; then send the missed additions that are still here.

        A removal is never sent late, because the peer may have got the domain again.
        """
        missed, silent, publisher = self._missed[endpoint], self._silent, self._publisher
        logged: set[str] = set()
        try:
            while (missed or endpoint in silent) and endpoint in PEERS.of(publisher.config).servers:
                await asyncio.sleep(_SILENT_SECONDS if endpoint in silent else _FAILING_SECONDS)
                peer = await self._servers.greet_peer(endpoint, _HELLO)
                await peer.send(_PROBE)
                (silent.add if peer.is_silent else silent.discard)(endpoint)
                if peer.error is None:
                    async with self._sending:
                        lacks = await self._send_missed(peer, missed)
                    for profile in lacks - logged:
                        _log.warning(_WAITING, endpoint, profile, _LATER)
                    logged |= lacks
        finally:
            self._log_missed(str(endpoint), self._missed.pop(endpoint))
            silent.discard(endpoint)

    def _log_missed(self, server: str, names: Iterable[Name]) -> None:
        """Name the changes that will not be sent, as the operator must repeat them."""
        entries, changes = self._entries(), defaultdict[str, list[Name]](list)
        for name in names:
            profile = entries.get(name)
            changes["remove" if profile is None else f"add profile={profile.name}"].append(name)
        for change, some in changes.items():
            warn_by_name(_MISSED, [server, change], some)

    async def _send_missed(self, peer: Server, missed: dict[Name, _Made]) -> set[str]:
        """Send the missed additions; return the profiles that the peer lacks, whose names wait."""
        entries = self._entries()
        still = await asyncio.to_thread(lambda: {n: entries[n] for n in missed if n in entries})
        lacks = set()
        for profile in {each.name for each in still.values()}:
            if (await peer.send({**_PROBE, "profile": profile}))["refusals"]:
                lacks.add(profile)
        ready = {name: profile for name, profile in still.items() if profile.name not in lacks}
        if (there := (await peer.send(_PROBE))["time"]) is None:
            # The probe has failed. Without their times, the changes could undo later ones.
            return lacks
        # The reply's delay can only make a change look older.
        offset, times = there - time.monotonic(), {}
        for name in ready:
            here, heard = missed[name]
            times[name] = max(here + offset, heard.get(peer.instance, -inf))
        options = DomainOptions(by=self._servers.instance)
        requests = await asyncio.to_thread(_requests, ready.items(), times, frozenset(), options)
        await _send_to(peer, requests)
        if peer.error is None:
            self._log_missed(peer.name, removed := missed.keys() - still.keys())
            for name in chain(ready, removed):
                del missed[name]
            for refusal in peer.reply["refusals"]:
                _log.warning(_REFUSED, peer.name, refusal)
        return lacks


def _requests(
    changes: Iterable[tuple[Name, Profile | None]],
    times: Mapping[Name, float],
    shared: Set[Name],
    options: DomainOptions,
) -> list[DomainsPart]:
    groups: defaultdict[tuple[str | None, bool], list[str]] = defaultdict(list)
    for name, profile in changes:
        word = to_bare_text(name) + (f"@{times[name]:.4f}" if name in times else "")
        groups[None if profile is None else profile.name, name in shared].append(word)
    requests: list[DomainsPart] = []
    for (profile_name, is_shared), names in groups.items():
        for some in batched(_PART.findall(" ".join(names)), _PARTS_PER_WRITE):
            write: DomainsPart = {
                "op": "domains",
                "profile": profile_name,
                "token": secrets.token_hex(16),
                "parts": len(some),
                **options,
                "names": "",
            }
            if is_shared:
                requests += ({**write, "shared": one} for one in some)
            else:
                requests += ({**write, "names": one} for one in some)
    return requests


async def _send_to(peer: Server, requests: Sequence[DomainsPart]) -> None:
    """Send the requests, and merge the replies in `peer.reply`."""
    merged = with_defaults({})
    for some in batched(requests, _AT_ONCE):
        for reply in await asyncio.gather(*map(peer.send, some)):
            _changed(merged).extend(_changed(reply))
            merged["refusals"] += reply["refusals"]
            merged["warnings"] += reply["warnings"]
            merged["lacks"] += reply["lacks"]
    peer.reply = merged


def _changed(reply: PeerReply) -> list[str]:
    """Return the names that a reply to a `DomainsPart` lists as changed."""
    return cast("list[str]", reply["changed"])


def _report(peers: Sequence[Server]) -> CommandReport:
    for peer in peers:
        peer.error = peer.error or next(iter(peer.reply["refusals"]), None)
        if peer.error is not None:
            peer.reply["warnings"].append(f"not confirmed: {peer.error}")
    return report(peers)
