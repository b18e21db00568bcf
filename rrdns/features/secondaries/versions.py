"""Whether secondaries have our versions of zones, or those of another server.

Two servers that change a zone within the same second give both versions the same serial. Then a
secondary keeps the one that it heard of first, until one server gives its own a newer serial.
"""

import asyncio
import random
from collections import Counter
from collections.abc import Callable

from rrdns.model.names import Name

# Both servers notice it at the same moment, and must not choose the same serial again.
_SHORTEST_SECONDS, _LONGEST_SECONDS = 0.1, 1.5
_MOST_TRIES = 5
_FORGET_SECONDS = 60.0
# Some fetch from another address than they listen on. So often, one that was never seen to fetch is
# taken for one that fetches elsewhere.
_MOST_DOUBTS = 3


class SecondaryVersions:
    """Knows who took what from here; `renew` gives a zone with this serial a newer one."""

    def __init__(self, renew: Callable[[Name, int], object]) -> None:
        self._renew = renew
        self._taken: dict[tuple[str, Name], int] = {}
        # What anybody took last, and who.
        self._last: dict[Name, int] = {}
        self._known: set[str] = set()
        self._doubts: Counter[str] = Counter()
        self._tries: Counter[Name] = Counter()
        # By zone, until it is renewed: our last serial, and who has another server's version of it.
        self._suspects: dict[Name, tuple[int, set[str]]] = {}

    def note_transfer(self, address: str, zone: Name, serial: int) -> None:
        """Take note that a machine took a version from here."""
        self._taken[address, zone] = self._last[zone] = serial
        self._known.add(address)

    def note_held(self, address: str, zone: Name, serial: int) -> None:
        """Renew a zone soon if a secondary has our serial, but not from here."""
        if self._is_from_here(address, zone, serial):
            return
        if zone in self._suspects:
            last, suspects = self._suspects[zone]
            # The zone may have changed since.
            self._suspects[zone] = serial, {address} | (suspects if last == serial else set())
            return
        if self._tries[zone] >= _MOST_TRIES:
            # Somebody else changes the zone all the time.
            return
        self._tries[zone] += 1
        if address not in self._known:
            self._doubts[address] += 1
        loop = asyncio.get_running_loop()
        loop.call_later(_FORGET_SECONDS, self._forget, zone)
        seconds = random.uniform(_SHORTEST_SECONDS, _LONGEST_SECONDS)  # noqa: S311
        self._suspects[zone] = serial, {address}
        loop.call_later(seconds, self._go_on, zone)

    def _is_from_here(self, address: str, zone: Name, serial: int) -> bool:
        if address in self._known:
            return self._taken.get((address, zone)) == serial
        return self._doubts[address] >= _MOST_DOUBTS and self._last.get(zone) == serial

    def _forget(self, zone: Name) -> None:
        self._tries[zone] -= 1

    def _go_on(self, zone: Name) -> None:
        serial, suspects = self._suspects.pop(zone)
        # They may have been about to fetch.
        if any(self._taken.get((each, zone)) != serial for each in suspects):
            self._renew(zone, serial)
