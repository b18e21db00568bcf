"""Makes nodes fail and recover, and times how long the DNS answers take to change."""

import asyncio
import random
import socket
import time
from collections.abc import Callable
from dataclasses import dataclass, field

from bench.failover.events import Kind, Victim
from bench.loads.messages import message

_POLL_SECONDS = 0.05
_LOST_SECONDS = 0.5
# The pause between trials is random, so that failures are not in step with the health checks.
_PAUSE_SECONDS = (1.0, 4.0)
_READY_SECONDS = 60.0


@dataclass(slots=True)
class Seen:
    """The seconds until a node was removed (`out`) and restored (`back`), for each trial.

    None means that the benchmark stopped waiting.
    """

    out: list[float | None] = field(default_factory=list)
    back: list[float | None] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Plan:
    """The limits of the failover trials: the wait for a change, their number, and a deadline.

    The first trial starts after `settling_seconds`.
    """

    patience: float
    repeats: int
    settling_seconds: float
    last_begin: float

    def may_go_on(self) -> bool:
        """Return whether another trial may start (`last_begin` is monotonic time)."""
        return time.monotonic() < self.last_begin


class Asker:
    """Polls a DNS server for one host, to see whether the answer contains a given address."""

    def __init__(self, port: int, kind: Kind, address: str) -> None:
        self.name = f"{kind.value}.example.com, port {port}"
        self._query = message(1, f"{kind.value}.example.com", "A")
        self._address = socket.inet_aton(address)
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.setblocking(False)
        self._socket.connect(("127.0.0.1", port))

    def close(self) -> None:
        """Close the socket."""
        self._socket.close()

    async def answers(self) -> bool | None:
        """Return whether the answer to one query has the address; None if it is empty or lost."""
        primaries = asyncio.get_running_loop().sock_recv(self._socket, 4096)
        try:
            self._socket.send(self._query)
            async with asyncio.timeout(_LOST_SECONDS):
                reply = await primaries
        except (OSError, TimeoutError):
            primaries.close()
            return None
        return self._address in reply if reply[6:8] != b"\0\0" else None

    async def took(
        self, event: Callable[[], None], *, answered: bool, patience: float
    ) -> float | None:
        """Trigger an event, then poll until the address is present (`answered`) or absent.

        Returns the seconds since the event, or None after `patience` seconds.
        """
        began = time.monotonic()
        await asyncio.to_thread(event)
        while time.monotonic() < began + patience:
            if await self.answers() is answered:
                return time.monotonic() - began
            await asyncio.sleep(_POLL_SECONDS)
        return None


async def watch(asker: Asker, victim: Victim, plan: Plan, seed: int) -> Seen:
    """Make one node fail and recover as often as the plan allows, but at least once.

    Raises RuntimeError if the server does not return the node while it is healthy.
    """
    seen = Seen()
    source = random.Random(seed)
    for number in range(plan.repeats):
        if number and not plan.may_go_on():
            break
        await _settled(asker, plan.settling_seconds if number == 0 else 0.0, source)
        seen.out.append(await asker.took(victim.fail, answered=False, patience=plan.patience))
        back = await asker.took(victim.recover, answered=True, patience=plan.patience)
        if seen.out[-1] is None:
            # A node that was never removed has no recovery time.
            break
        seen.back.append(back)
        if back is None:
            break
    return seen


async def _settled(asker: Asker, seconds: float, source: random.Random) -> None:
    """Wait until the server returns the node steadily: its first checks may remove it briefly."""
    end = time.monotonic() + _READY_SECONDS
    while time.monotonic() < end:
        await asker.took(lambda: None, answered=True, patience=_READY_SECONDS)
        await asyncio.sleep(seconds + source.uniform(*_PAUSE_SECONDS))
        if await asker.answers():
            return
    raise RuntimeError(f"{asker.name} does not return all of its nodes")
