"""Rotation: the steps of each host through the orders of its answers, across tables."""

from bisect import bisect_right
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import compress, count
from operator import is_not

from rrdns.model.names import Name
from rrdns.selection.policies import ROUND
from rrdns.table.table import Rotor


def continuation(old: Rotor, new: Rotor, led: Mapping[bytes, int] = {}) -> tuple[int, ...]:
    """Return the next step of a new rotor for each position of the old one.

    A position is a turn modulo the number of leads; an old turn is taken modulo the length of what
    is returned, and the answer is the new turn. The new rotor continues after the place that the
    old one had in the sequence that their policy makes of all of a host's addresses. So with a node
    that flaps, even at every query, the others lead as they would without it. Where no address
    stays (another tier, a fallback) it continues with the one that has led least for its share;
    `led` says how often each address has led this host.
    """
    if old.leads == new.leads:
        return tuple(range(len(old.leads) or 1))
    if not set(old.leads) & set(new.leads):
        return (_least_led(new, led),)
    rounds = max(new.marks) // ROUND + 1
    order = sorted(range(len(new.marks)), key=new.marks.__getitem__)
    marks = [new.marks[position] for position in order]
    return tuple(
        order[bisect_right(marks, old.marks[position - 1] % (rounds * ROUND)) % len(order)]
        for position in range(len(old.leads))
    )


def _least_led(rotor: Rotor, led: Mapping[bytes, int]) -> int:
    shares = Counter(rotor.leads)
    return min(
        range(len(rotor.leads)),
        key=lambda position: led.get(rotor.leads[position], 0) / shares[rotor.leads[position]],
        default=0,
    )


def moved_rotors(old: Sequence[Rotor], new: Sequence[Rotor]) -> list[int]:
    """Return the numbers whose rotor differs in `new`, or that only one of the two has."""
    if old is new:
        return []
    shorter, longer = sorted((len(old), len(new)))
    return [*compress(count(), map(is_not, old, new)), *range(shorter, longer)]


def add_leads(leads: Counter[tuple[Name, bytes]], rotor: Rotor, start: int, turn: int) -> None:
    """Add how often each address led while a rotor went from step `start` to `turn`."""
    # Addresses that never led get their zero.
    rounds, rest = divmod(turn - start, len(rotor.leads) or 1)
    for address, times in Counter(rotor.leads).items():
        leads[rotor.host, address] += rounds * times
    first = start % (len(rotor.leads) or 1)
    for address in (rotor.leads * 2)[first : first + rest]:
        leads[rotor.host, address] += 1


@dataclass(frozen=True, slots=True)
class Rotation:
    """The first and the present step of each rotor of a table, and the leads by former rotors.

    `turns` is the one thing that moves: an executor counts in it, others may read it. `numbers`
    has the rotors' numbers by (host, type).
    """

    rotors: tuple[Rotor, ...]
    numbers: Mapping[tuple[Name, int], int]
    starts: list[int]
    turns: list[int]
    earlier: Counter[tuple[Name, bytes]]

    @classmethod
    def none(cls) -> "Rotation":
        """Return the rotation of no table."""
        return cls((), {}, [], [], Counter())

    def followed_by(
        self, rotors: tuple[Rotor, ...], numbers: Mapping[tuple[Name, int], int], first: int
    ) -> "Rotation":
        """Return the rotation of the next table. The rotors of new hosts begin at step `first`."""
        moved = moved_rotors(self.rotors, rotors)
        if not moved:
            return self
        earlier, size = Counter(self.earlier), len(rotors)
        for number in moved:
            if number < len(self.rotors):
                add_leads(earlier, self.rotors[number], self.starts[number], self.turns[number])
        starts = (self.starts + [first] * size)[:size]
        turns = (self.turns + [first] * size)[:size]
        for number in moved:
            if number < size:
                starts[number] = turns[number] = self._start(rotors[number], first, earlier)
        return Rotation(rotors, numbers, starts, turns, earlier)

    def _start(self, rotor: Rotor, first: int, leads: Mapping[tuple[Name, bytes], int]) -> int:
        number = self.numbers.get((rotor.host, rotor.rrtype))
        if number is None:
            return first
        old, turn = self.rotors[number], self.turns[number]
        if old.leads == rotor.leads:
            return turn
        led = {address: leads.get((rotor.host, address), 0) for address in set(rotor.leads)}
        positions = continuation(old, rotor, led)
        return positions[turn % len(positions)]

    def turn(self, host: Name, rrtype: int) -> int:
        """Return the step of a host's rotation, and advance it."""
        number = self.numbers[host, rrtype]
        turn = self.turns[number]
        self.turns[number] = turn + 1
        return turn

    def leads(self) -> Counter[tuple[Name, bytes]]:
        """Return how often each packed address led the answers of each host."""
        leads = Counter(self.earlier)
        for rotor, start, turn in zip(self.rotors, self.starts, self.turns, strict=True):
            add_leads(leads, rotor, start, turn)
        return leads
