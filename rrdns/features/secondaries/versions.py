"""Detects secondaries that hold another server's version of a zone under our serial.

Two servers that change a zone in the same second give their versions the same serial. A secondary
then keeps whichever it transferred first, until one of the servers raises its serial.
"""

import asyncio
import random
from collections import Counter
from collections.abc import Callable

from rrdns.model.names import Name

# Raise the serial after a random delay: both servers notice the conflict at the same time, and must
# not pick the same serial again.
_SHORTEST_SECONDS, _LONGEST_SECONDS = 0.1, 1.5
_MAX_TRIES = 5
_FORGET_SECONDS = 60.0
# Some secondaries transfer from an address other than the one they listen on, which looks like a
# conflict. If a secondary's address has never appeared in a transfer, assume this cause after this
# many apparent conflicts.
_MAX_DOUBTS = 3


class SecondaryVersions:
    """Tracks which serials secondaries transferred from here, to detect serial conflicts.

    On a conflict it calls `renew(zone, serial)`, which must raise the zone's serial above that one.
    """

    def __init__(self, renew: Callable[[Name, int], object]) -> None:
        self._renew = renew
        self._taken: dict[tuple[str, Name], int] = {}
        # The serial last transferred by any client, and the addresses of all clients seen.
        self._last: dict[Name, int] = {}
        self._known: set[str] = set()
        self._doubts: Counter[str] = Counter()
        self._tries: Counter[Name] = Counter()
        # Pending conflicts: zone -> (our serial, secondaries that may hold another version).
        self._suspects: dict[Name, tuple[int, set[str]]] = {}

    def note_transfer(self, address: str, zone: Name, serial: int) -> None:
        """Record that the client at `address` transferred this serial of a zone from here."""
        self._taken[address, zone] = self._last[zone] = serial
        self._known.add(address)

    def note_held(self, address: str, zone: Name, serial: int) -> None:
        """Schedule a serial increase if a secondary reports a serial that it got elsewhere."""
        if self._is_from_here(address, zone, serial):
            return
        if zone in self._suspects:
            last, suspects = self._suspects[zone]
            # If the serial has changed since the conflict was noted, the earlier suspects are
            # obsolete.
            self._suspects[zone] = serial, {address} | (suspects if last == serial else set())
            return
        if self._tries[zone] >= _MAX_TRIES:
            # Give up for now: another server keeps changing the zone, and the two would race
            # forever.
            return
        self._tries[zone] += 1
        if address not in self._known:
            self._doubts[address] += 1
        loop = asyncio.get_running_loop()
        loop.call_later(_FORGET_SECONDS, self._forget, zone)
        seconds = random.uniform(_SHORTEST_SECONDS, _LONGEST_SECONDS)  # noqa: S311
        self._suspects[zone] = serial, {address}
        loop.call_later(seconds, self._renew_if_conflicting, zone)

    def _is_from_here(self, address: str, zone: Name, serial: int) -> bool:
        if address in self._known:
            return self._taken.get((address, zone)) == serial
        return self._doubts[address] >= _MAX_DOUBTS and self._last.get(zone) == serial

    def _forget(self, zone: Name) -> None:
        self._tries[zone] -= 1

    def _renew_if_conflicting(self, zone: Name) -> None:
        serial, suspects = self._suspects.pop(zone)
        # Check again: the suspects may have transferred the zone from here during the delay.
        if any(self._taken.get((each, zone)) != serial for each in suspects):
            self._renew(zone, serial)
