"""Runs `rrdns node drain` and `undrain` on this server and on all peers.

A drain locks every server that replies, asks each whether a host would lose its last healthy node,
and only then sets the override. Nothing is retried later: the report names each server that did
not confirm.
"""

import asyncio
import ipaddress
import secrets
import time
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from rrdns.dns.client.own_addresses import is_this_one
from rrdns.features.cluster import COMPONENT as CLUSTER
from rrdns.features.peers.local_drains import LOCK_SECONDS, LocalDrains, override_request
from rrdns.features.peers.model import PEERS
from rrdns.features.peers.protocol import Message, NoReplyError, PeerClient, PeerError
from rrdns.model.abridged import abridged
from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import RefusedError
from rrdns.model.settings import Config
from rrdns.service.features import Context
from rrdns.service.overrides import name_servers
from rrdns.web.domains import read_object

if TYPE_CHECKING:
    from rrdns.features.cluster.service import ClusterMember

# Returns why a server's answers differ from ours for these nodes, or None if they do not.
Compare = Callable[[Endpoint, Collection[str]], Awaitable[str | None]]

_KEYS: Final = ("action", "node", "for", "reason", "force", "age")
_HERE: Final = "this server"
_UNSIGNED: Final = "peers.secret_file is not set here: run the command on that server, too"
# How long a drain waits for a server's lock: long enough for an abandoned lock to expire.
_LOCK_PATIENCE_SECONDS: Final = LOCK_SECONDS + 10
_RETRY_SECONDS: Final = 0.2
# The time that a secondary gets to transfer the zone.
_FOLLOW_SECONDS: Final = 10.0


@dataclass(eq=False)
class _Server:
    """A server that takes part in one drain command. After an `error`, it gets no more requests."""

    name: str
    call: Callable[[Message], Awaitable[Message]] | None
    endpoint: Endpoint | None = None
    instance: str = ""
    error: str | None = None
    is_silent: bool = False
    reply: Message = field(default_factory=dict)

    async def send(self, request: Message) -> None:
        if self.call is not None and self.error is None:
            try:
                self.reply = await self.call(request)
                self.error = self.reply.get("failure")
            except PeerError as error:
                self.reply, self.error = {}, str(error)
                self.is_silent = isinstance(error, NoReplyError)


class Drains:
    """Coordinates the drains that are requested on this server's control socket."""

    def __init__(
        self, context: Context, local: LocalDrains, instance: str, compare: Compare
    ) -> None:
        self._context = context
        self._local = local
        self._instance = instance
        self._compare = compare

    async def run(self, body: bytes) -> Message:
        """Carry out the body of `POST /api/v1/drain`, and return the report.

        Raises ValueError for a bad request, NoSuchNodeError, and RefusedError if nothing was
        changed because the drain is unsafe.
        """
        command = read_object(body, _KEYS)
        action, node = command.get("action"), command.get("node")
        force, age = command.get("force", False), command.get("age", 0)
        if action not in ("drain", "undrain", "check") or not isinstance(node, str):
            raise ValueError('the body must be like {"action": "drain", "node": "server1"}')
        if not isinstance(force, bool) or not isinstance(age, int | float):
            raise ValueError("`force` must be true or false, and `age` must be a number")
        nodes = {name for name, _role in self._local.places(node)}
        if action == "check":
            servers = await self._greet({"op": "status", "node": node, "age": age})
            await self._confirm_by_answers(servers, nodes, 0.0, is_shared=self._cluster is not None)
            return _report(servers)
        override = {key: command.get(key) for key in ("for", "reason")}
        override["state"] = "down" if action == "drain" else "auto"
        request = {"node": node, "override": override, "drain": secrets.token_hex(16)}
        override_request(request)
        return await self._change(request, nodes, is_guarded=action == "drain" and not force)

    @property
    def _cluster(self) -> "ClusterMember | None":
        """The component of the cluster, or None if this server belongs to none."""
        member = self._context.features.get(CLUSTER)
        return None if member is None or member.cluster is None else member

    async def _change(
        self, request: Message, nodes: Collection[str], *, is_guarded: bool
    ) -> Message:
        cluster, etcd = self._cluster, _Server("cluster", None)
        async with AsyncExitStack() as stack:
            if cluster is not None:
                etcd.error = await stack.enter_async_context(cluster.drain_lock())
            here, *peers = servers = await self._greet({"op": "hello"})
            # The servers to unlock on exit. A successful `apply` releases the lock itself, so
            # servers stay in this set only after a refusal or an error.
            locked = set(servers)
            stack.push_async_callback(_send, locked, {**request, "op": "unlock"})
            await _lock(servers, {**request, "op": "lock"})
            if is_guarded:
                _refuse_last_healthy(request["node"], servers)
            here.reply = await self._local.apply({**request, "details": True})
            here.error = here.reply["failure"]
            if cluster is not None and etcd.error is None:
                etcd.error = await cluster.unconfirmed()
            is_shared = cluster is not None and etcd.error is None
            await _send(peers, {**request, "op": "apply", "shared": is_shared})
            locked.clear()
        await self._confirm_by_answers(servers, nodes, _FOLLOW_SECONDS, is_shared=is_shared)
        report = _report(servers if cluster is None else [*servers, etcd])
        if cluster is None and not peers and (names := name_servers(self._config)):
            report["warnings"].append(
                "no peers are configured: run this command on each name server"
                f" ({abridged(names, 4)})"
            )
        return report

    @property
    def _config(self) -> Config:
        return self._context.publisher.config

    async def _greet(self, request: Message) -> list[_Server]:
        """Send a first request to all servers, and return them; this server comes first."""
        config = self._config

        async def greet(endpoint: Endpoint) -> _Server:
            if (secret := PEERS.of(config).secret) is None:
                return _Server(str(endpoint), None, endpoint, error=_UNSIGNED)
            client = PeerClient(endpoint, secret)
            server = _Server(str(endpoint), client.call, endpoint)
            await server.send(request)
            server.instance = client.instance
            return server

        here = _Server(_HERE, self._local.call, instance=self._instance)
        await here.send(request)
        others = (
            each for each in PEERS.of(config).servers if not is_this_one(each, config.server.listen)
        )
        # Remove duplicates by instance ID: a peer may be listed under several addresses, and this
        # server may be listed under its NAT address.
        servers = {here.instance: here}
        for peer in await asyncio.gather(*map(greet, others)):
            servers.setdefault(peer.instance or peer.name, peer)
        return list(servers.values())

    async def _confirm_by_answers(
        self, servers: Iterable[_Server], nodes: Collection[str], seconds: float, *, is_shared: bool
    ) -> None:
        """Confirm the drain by DNS queries, for the peers that do not accept signed requests.

        This applies only to peers that receive the change through etcd or by zone transfer.
        """
        until = time.monotonic() + seconds

        async def confirm(server: _Server, endpoint: Endpoint) -> None:
            while True:
                server.error = await self._compare(endpoint, nodes)
                if server.error is None or time.monotonic() >= until:
                    return
                await asyncio.sleep(_RETRY_SECONDS)

        await asyncio.gather(
            *(
                confirm(server, server.endpoint)
                for server in servers
                if server.endpoint is not None and not server.instance and not server.is_silent
                if is_shared or is_secondary(self._config, server.endpoint)
            )
        )


def is_secondary(config: Config, server: Endpoint) -> bool:
    """Return whether a server gets our zones, and so our drains, by zone transfer."""
    entries = () if config.transfers is None else config.transfers.secondaries
    address = ipaddress.ip_address(server.address)
    # Match only single addresses. An entry without a port is a network, which may also contain
    # rrdns peers that are not secondaries.
    return any(each.port == server.port and address in each.network for each in entries)


async def _send(servers: Iterable[_Server], request: Message) -> None:
    await asyncio.gather(*(server.send(request) for server in servers))


async def _lock(servers: Iterable[_Server], request: Message) -> None:
    """Lock all servers that reply. Raises RefusedError if another drain keeps one locked."""
    until = time.monotonic() + _LOCK_PATIENCE_SECONDS
    # All drains compete for the same server first, so they cannot deadlock on the others.
    waiting = sorted((each for each in servers if not each.error), key=lambda each: each.instance)
    has_first = False
    while waiting:
        servers_to_query = waiting if has_first else waiting[:1]
        await _send(servers_to_query, request)
        has_first = has_first or bool(servers_to_query[0].reply.get("locked"))
        waiting = [each for each in waiting if not each.error and not each.reply.get("locked")]
        if any(each in waiting for each in servers_to_query):
            if time.monotonic() >= until:
                raise RefusedError(f"another drain is in progress on {waiting[0].name}: try again")
            await asyncio.sleep(_RETRY_SECONDS)


def _refuse_last_healthy(node: str, servers: Iterable[_Server]) -> None:
    for server in servers:
        if hosts := server.reply.get("endangered"):
            raise RefusedError(
                f"{node} was not drained: on {server.name}, no other healthy node is left for"
                f" {hosts}. Use --force to drain it anyway."
            )


def _report(servers: Collection[_Server]) -> Message:
    replies: Mapping[str, Message] = {server.name: server.reply for server in servers}
    return {
        "ok": all(server.error is None for server in servers),
        "changed": any(reply.get("changed") for reply in replies.values()),
        "changes": replies[_HERE].get("changes", []),
        "ttl": max(reply.get("ttl", 0) for reply in replies.values()),
        "servers": [
            {"server": each.name, "confirmed": each.error is None, "error": each.error}
            for each in servers
        ],
        "warnings": [
            line if name == _HERE else f"{name}: {line}"
            for name, reply in replies.items()
            for line in reply.get("warnings", ())
        ],
    }
