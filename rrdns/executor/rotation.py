"""Tracks each host's position in the cycle of its address orders, across table changes.

A rotor describes one such cycle. Its leads are the addresses listed first at each step, and a turn
is the number of steps taken.
"""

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
    """Map each position of a host's old rotation to the step at which the new one resumes.

    Index the result with the old turn modulo the result's length.

    A mark is a position in the policy's sequence of all the host's addresses. The new rotor resumes
    after the old rotor's mark. So a flapping node does not disturb the order of the other
    addresses, even if it flaps at every query.

    None of the old addresses may remain, as after a switch to another tier or a fallback. The
    rotation then resumes with the address that was listed first least often relative to its share.
    `led` has the number of times that each address was listed first.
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
    """Return the indexes of the address rotations that were replaced, added or removed."""
    if old is new:
        return []
    shorter, longer = sorted((len(old), len(new)))
    return [*compress(count(), map(is_not, old, new, strict=False)), *range(shorter, longer)]


def add_leads(leads: Counter[tuple[Name, bytes]], rotor: Rotor, start: int, turn: int) -> None:
    """Add to `leads` how often each address was listed first from step `start` to `turn`."""
    # Adding zero is intended: addresses that were never listed first still get a count.
    rounds, rest = divmod(turn - start, len(rotor.leads) or 1)
    for address, times in Counter(rotor.leads).items():
        leads[rotor.host, address] += rounds * times
    first = start % (len(rotor.leads) or 1)
    for address in (rotor.leads * 2)[first : first + rest]:
        leads[rotor.host, address] += 1


@dataclass(frozen=True, slots=True)
class Rotation:
    """The rotation state for one table: each rotor's starting step and current step.

    Only `turns` is mutated: one executor increments it, and other threads may read it. `numbers`
    maps (host, type) to a rotor's index. `earlier` counts how often each address was listed first
    under rotors that have since been replaced.
    """

    rotors: tuple[Rotor, ...]
    numbers: Mapping[tuple[Name, int], int]
    starts: list[int]
    turns: list[int]
    earlier: Counter[tuple[Name, bytes]]

    @classmethod
    def none(cls) -> Rotation:
        """Return an empty rotation, for use before the first table."""
        return cls((), {}, [], [], Counter())

    def followed_by(
        self, rotors: tuple[Rotor, ...], numbers: Mapping[tuple[Name, int], int], first: int
    ) -> Rotation:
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
        """Return how often each (host, packed address) was listed first."""
        leads = Counter(self.earlier)
        for rotor, start, turn in zip(self.rotors, self.starts, self.turns, strict=True):
            add_leads(leads, rotor, start, turn)
        return leads
