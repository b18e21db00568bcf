"""Remembers the TTLs that a reload or a restart has lowered, until they have run out."""

import asyncio
import math
from collections.abc import Callable, Collection, Mapping
from contextlib import AsyncExitStack

from rrdns.model.index import Index
from rrdns.model.settings import Config
from rrdns.selection.overrides import NodeRole
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher
from rrdns.store.saver import Saver
from rrdns.store.ttls import TtlFile


class FormerTtls(Component):
    """Knows for how long resolvers may cache a node's address under an earlier, longer TTL.

    A node that leaves a host with a long TTL counts too. `open_file` returns None to save nothing.
    """

    def __init__(self, publisher: Publisher, open_file: Callable[[], TtlFile | None]) -> None:
        self._publisher = publisher
        self._open_file = open_file
        self._saver: Saver[Mapping[NodeRole, int]] | None = None
        self._hosts: object = None
        self._ttls: Mapping[NodeRole, int] = {}
        # Each timer fires when the last former TTL of a node's role has run out.
        self._timers: dict[NodeRole, asyncio.TimerHandle] = {}

    async def start(self, stack: AsyncExitStack) -> None:
        """Compare the TTLs with the saved ones, which may have been served until a moment ago."""
        if (file := self._open_file()) is not None:
            self._ttls = file.load()
            self._saver = Saver(file.path, self._running, file.save)
            self._saver.start(stack)
        stack.callback(self._stop)
        self._follow(self._publisher.index)

    def adopt(self, config: Config) -> None:  # noqa: ARG002 - its index is what counts
        """Note the TTLs that have become shorter, if any host has changed."""
        if self._publisher.index.hosts_by_name is not self._hosts:
            self._follow(self._publisher.index)

    def left_seconds(self, places: Collection[NodeRole]) -> int:
        """Return for how long a former TTL of these nodes or roles still runs; 0 if none does."""
        covered = (each for each in self._timers if each in places or (each[0], None) in places)
        return max(map(self._left_seconds, covered), default=0)

    def _left_seconds(self, role: NodeRole) -> int:
        if (timer := self._timers.get(role)) is None:
            return 0
        return max(0, math.ceil(timer.when() - asyncio.get_running_loop().time()))

    def _follow(self, index: Index) -> None:
        before, self._ttls, self._hosts = self._ttls, _longest_ttls(index), index.hosts_by_name
        for role, seconds in before.items():
            if seconds > max(self._ttls.get(role, 0), self._left_seconds(role)):
                if role in self._timers:
                    self._timers[role].cancel()
                self._timers[role] = asyncio.get_running_loop().call_later(seconds, self._end, role)
        if self._ttls != before:
            self._note_change()

    def _running(self) -> Mapping[NodeRole, int]:
        return {
            role: max(self._ttls.get(role, 0), self._left_seconds(role))
            for role in (*self._ttls, *self._timers)
        }

    def _end(self, role: NodeRole) -> None:
        del self._timers[role]
        self._note_change()

    def _stop(self) -> None:
        for timer in self._timers.values():
            timer.cancel()
        if self._timers:
            # Save what is left of them, or the next start would count them from their beginning.
            self._note_change()

    def _note_change(self) -> None:
        if self._saver is not None:
            self._saver.note_change()


def _longest_ttls(index: Index) -> dict[NodeRole, int]:
    """Return the longest TTL with which any host may return each node's role."""
    ttls: dict[NodeRole, int] = {}
    for host in index.hosts_by_name.values():
        fallback = () if host.fallback is None else index.hosts_by_name[host.fallback].members
        for member in (*host.members, *fallback):
            role = member.node, member.role
            ttls[role] = max(ttls.get(role, 0), host.ttl_of(member.target.family.rrtype))
    return ttls
