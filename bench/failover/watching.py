"""Makes nodes fail and recover, and times how long the DNS answers take to change.

The time to find a failure depends on how soon the next check comes. So the nodes of a host fail
at evenly spaced points of the check interval, each counted from a check that the node has seen.
Every server thus gets the same mix of lucky and unlucky moments, including the worst.
"""

import asyncio
import math
import socket
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field

from bench.failover.events import Victim
from bench.loads.messages import message

_POLL_SECONDS = 0.02
_LOG_POLL_SECONDS = 0.05
_LOST_SECONDS = 0.5
_READY_SECONDS = 60.0
# Servers combine changes that come in quick succession, so the nodes of a host fail one by one.
_STAGGER_SECONDS = 2.0


@dataclass(slots=True)
class Seen:
    """The seconds until each node was removed (`out`) and restored (`back`).

    The time is infinite if the benchmark stopped waiting.
    """

    out: list[float] = field(default_factory=list)
    back: list[float] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Plan:
    """How long to wait for a changed answer, and before the first failure.

    `interval_seconds` belongs to the check that is to find the failure. With `transactions`, that
    is the check that sends MAIL FROM.
    """

    patience_seconds: float
    settle_seconds: float
    interval_seconds: float
    transactions: bool = False


class Asker:
    """Queries a DNS server for the addresses of one host."""

    def __init__(self, port: int, host: str) -> None:
        self.name = f"{host}.example.com, port {port}"
        self._query = message(1, f"{host}.example.com", "A")
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.setblocking(False)
        self._socket.connect(("127.0.0.1", port))

    def close(self) -> None:
        """Close the socket."""
        self._socket.close()

    async def presence(self, addresses: Sequence[str]) -> dict[str, bool]:
        """Return whether one answer has each address; empty if the answer is empty or lost."""
        try:
            self._socket.send(self._query)
            async with asyncio.timeout(_LOST_SECONDS):
                reply = await asyncio.get_running_loop().sock_recv(self._socket, 4096)
        except OSError:
            return {}
        if reply[6:8] == b"\0\0":
            return {}
        return {one: b"\0\4" + socket.inet_aton(one) in reply for one in addresses}


async def watch(asker: Asker, nodes: Sequence[Victim], plan: Plan) -> Seen:
    """Make each node fail once, and then recover.

    Recovery is not timed if a removal took more than half of the patience. Raises RuntimeError if
    the server does not check the nodes, or does not return them while they are healthy.
    """
    addresses = [node.address for node in nodes]
    await _until_returned(asker, addresses)
    await asyncio.sleep(plan.settle_seconds)
    # The first checks of a server may remove a node briefly.
    await _until_returned(asker, addresses)
    delays = [plan.interval_seconds * number / len(nodes) for number in range(len(nodes))]
    schedule = list(zip(nodes, delays, strict=True))
    failures = {
        node.address: _fail(node, number * _STAGGER_SECONDS, delay, plan)
        for number, (node, delay) in enumerate(schedule)
    }
    out = await _times_until(asker, failures, plan.patience_seconds, present=False)
    if max(out) > plan.patience_seconds / 2:
        return Seen(out)
    now = time.monotonic()
    recoveries = {node.address: _at(now + delay, node.recover) for node, delay in schedule}
    return Seen(out, await _times_until(asker, recoveries, plan.patience_seconds, present=True))


async def _until_returned(asker: Asker, addresses: Sequence[str]) -> None:
    deadline = time.monotonic() + _READY_SECONDS
    while await asker.presence(addresses) != dict.fromkeys(addresses, True):
        if time.monotonic() > deadline:
            raise RuntimeError(f"{asker.name} does not return all of its nodes")
        await asyncio.sleep(_POLL_SECONDS)


async def _fail(node: Victim, wait_seconds: float, delay_seconds: float, plan: Plan) -> float:
    """Wait, then make a node fail some time after its next check; return when it failed."""
    await asyncio.sleep(wait_seconds)
    began = time.monotonic()
    while (checked := max(node.check_times(transactions=plan.transactions), default=0)) < began:
        if time.monotonic() > began + plan.interval_seconds + _READY_SECONDS:
            raise RuntimeError(f"{node.address} is not being checked")
        await asyncio.sleep(_LOG_POLL_SECONDS)
    return await _at(checked + delay_seconds, node.fail)


async def _at(moment: float, event: Callable[[], None]) -> float:
    await asyncio.sleep(moment - time.monotonic())
    await asyncio.to_thread(event)
    return time.monotonic()


async def _times_until(
    asker: Asker, events: Mapping[str, Awaitable[float]], patience_seconds: float, *, present: bool
) -> list[float]:
    """Return the seconds from each address's event until it is present, or absent."""
    pending = {address: asyncio.ensure_future(event) for address, event in events.items()}
    seconds = dict.fromkeys(events, math.inf)
    while pending:
        await asyncio.sleep(_POLL_SECONDS)
        began = {address: event.result() for address, event in pending.items() if event.done()}
        if not began:
            continue
        presence = await asker.presence(list(began))
        for address, moment in began.items():
            elapsed = time.monotonic() - moment
            if presence.get(address) is present:
                seconds[address] = elapsed
            if presence.get(address) is present or elapsed > patience_seconds:
                del pending[address]
    return list(seconds.values())
