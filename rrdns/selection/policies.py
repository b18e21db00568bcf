"""Load-balancing policies: each turns a host's addresses into the orders that rotation cycles.

A variant is one order of addresses, and its lead is the address listed first. Each policy defines
an endless sequence of leads from *all* addresses of a host, healthy or not, and then skips those
that are not selected. A variant's mark is its position in that sequence. When the selection
changes, the rotation resumes at the same mark, so the remaining addresses keep their order.

All policies cost an executor the same: it steps through at most 256 variants.
"""

import math
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from hashlib import blake2b

MAX_VARIANTS = 256
# A mark is a position in the rotation: round number * ROUND + position within the round.
ROUND = 1 << 64
# The approximate number of shuffled orders; more of them would only make the table larger.
_SHUFFLED = 64
# For weighted rotation, a position within a round is a virtual time (48 bits) followed by the
# address's index (16 bits), which breaks ties.
_NUMBER_BITS = 16
_TIME_BITS = 48
# Postfix tries at most this many addresses for a message.
_SENDER_ATTEMPTS = 5


@dataclass(frozen=True, slots=True)
class AddressOrders:
    """The address orders (`variants`) of one answer, and their rotation positions (`marks`).

    `rotation.continuation` uses the marks to resume the rotation after a change.
    """

    variants: tuple[tuple[bytes, ...], ...]
    marks: tuple[int, ...]


def round_robin(
    ring: Sequence[bytes], selected: Collection[bytes], *, start: int, max_answers: int
) -> AddressOrders:
    """Return the list rotated by one for each order, with at most `max_answers` addresses each.

    Each address is listed first once per round. With more than 256 addresses, each step skips some
    addresses, so that a round has at most 256 orders.

    - `ring` has the distinct addresses of a host. Only those in `selected` are returned.
    - `max_answers` may truncate the orders. Each address then still appears equally often, and each
      order is spread evenly over the ring, because neighbours may share a rack.
    - `start` is the index (modulo the number of addresses) at which the first order begins. It lets
      hosts with the same nodes start at different nodes.
    """
    places = [place for place, address in enumerate(ring) if address in selected]
    count = len(places)
    stride = _stride(count)
    leads = [(start + turn) % count for turn in range(0, count, stride)]
    size = min(count, max_answers)
    # When the rotation advances by `stride` addresses per step, an answer takes runs of that many
    # neighbouring addresses, so that no address is skipped.
    offsets = [(n - n % stride) * count // size + n % stride for n in range(size)]
    twice = [ring[place] for place in places] * 2
    return AddressOrders(
        tuple(tuple([twice[lead + offset] for offset in offsets]) for lead in leads),
        tuple(places[lead] for lead in leads),
    )


def _stride(count: int) -> int:
    return -(-count // MAX_VARIANTS) or 1


def with_fillers(
    best: Sequence[bytes], fillers: Sequence[bytes], *, start: int, max_answers: int
) -> AddressOrders:
    """Return orders that begin with some of the `best` addresses and go on with some fillers.

    Both take turns, and share each order by their numbers. An order has so few fillers that a
    sender still has an attempt left for one of the best. `max_answers` is at least 2.
    """
    total = len(best) + len(fillers)
    size = min(total, max_answers)
    sure = max(1, size * len(best) // total)
    heads = round_robin(best, set(best), start=start, max_answers=sure).variants
    room = min(size - sure, _SENDER_ATTEMPTS - 1)
    tails = round_robin(fillers, set(fillers), start=start, max_answers=room).variants
    turns = range(min(MAX_VARIANTS, math.lcm(len(heads), len(tails))))
    variants = (heads[turn % len(heads)] + tails[turn % len(tails)] for turn in turns)
    return AddressOrders(tuple(variants), tuple(turns))


# --- The policy `random`: shuffled address orders ---------------------------------------------


def shuffled(
    ring: Sequence[bytes], selected: Collection[bytes], *, seed: bytes, max_answers: int
) -> AddressOrders:
    """Return shuffled orders of the addresses in `selected`, with at most `max_answers` each.

    In each round, every address is listed first once and appears equally often. A round shuffles
    the list and rotates it to each of its addresses, in shuffled order. The same `seed` and `ring`
    give the same orders.
    """
    variants, marks = [], []
    for turn in range(_SHUFFLED // (len(ring) or 1) or 1):
        around = [address for address in _shuffle(ring, seed, 2 * turn) if address in selected]
        leads = {around[place]: place for place in range(0, len(around), _stride(len(around)))}
        for place, address in enumerate(_shuffle(ring, seed, 2 * turn + 1)):
            if address in leads:
                lead = leads[address]
                variants.append(tuple((around[lead:] + around[:lead])[:max_answers]))
                marks.append(turn * ROUND + place)
    return AddressOrders(tuple(variants), tuple(marks))


def _shuffle(ring: Sequence[bytes], seed: bytes, number: int) -> list[bytes]:
    salt = blake2b(seed, digest_size=16, salt=number.to_bytes(16, "big")).digest()
    return sorted(ring, key=lambda address: blake2b(address, digest_size=8, key=salt).digest())


# --- The policy `weighted`: addresses are listed first in proportion to their weights ---------


def weighted(
    weights: Mapping[bytes, int], selected: Collection[bytes], *, start: int, max_answers: int
) -> AddressOrders:
    """Return orders that list each selected address first in proportion to its weight.

    The keys of `weights` are the distinct addresses of a host. An address with weight 0 is listed
    first only if all weights are 0, which count as equal. An address's turns are spread evenly. If
    `max_answers` truncates the orders, the other addresses share the remaining positions equally.
    Weights that would need over 256 orders are approximated.
    """
    ring = tuple(weights)
    around = [address for address in ring if address in selected]
    shares = _shares(weights, around)
    schedule = list(_schedule(ring, shares))
    others, places = len(around) - 1, min(max_answers, len(around)) - 1
    # The number of rounds needed to share the positions after the first equally.
    rounds = others // (math.gcd(others, places) or 1) or 1
    rounds = max(1, min(rounds, MAX_VARIANTS // (len(schedule) or 1)))
    turns = [(turn * ROUND + mark, address) for turn in range(rounds) for mark, address in schedule]
    cut = start % (len(turns) or 1)
    turns = turns[cut:] + turns[:cut]
    leads = [address for _, address in turns]
    return AddressOrders(tuple(_fill(around, leads, places)), tuple(mark for mark, _ in turns))


def _shares(weights: Mapping[bytes, int], selected: Sequence[bytes]) -> dict[bytes, int]:
    """Return how often each address is listed first in a round of at most 256 answers."""
    # Reduce the weights by the GCD of all of them, selected or not, so that rotation positions do
    # not change when an address is removed.
    divisor = math.gcd(*weights.values())
    shares = {address: weights[address] // (divisor or 1) for address in selected}
    if not any(shares.values()):
        shares = dict.fromkeys(selected, 1)
    shares = {address: weight for address, weight in shares.items() if weight}
    if sum(shares.values()) <= MAX_VARIANTS:
        return shares
    divisor = math.gcd(*shares.values())
    shares = {address: weight // divisor for address, weight in shares.items()}
    return shares if sum(shares.values()) <= MAX_VARIANTS else _approximate(shares)


def _approximate(weights: Mapping[bytes, int]) -> dict[bytes, int]:
    """Return shares of at least 1 with a sum of at most 256 and the smallest maximum error."""
    heaviest = dict(sorted(weights.items(), key=lambda item: -item[1])[:MAX_VARIANTS])
    total = sum(heaviest.values())

    def error(shares: Mapping[bytes, int]) -> tuple[float, float]:
        leads = sum(shares.values())
        errors = [
            abs(shares[address] / leads - weight / total) for address, weight in heaviest.items()
        ]
        return max(errors), sum(errors)

    # Try only rounds of 128 to 256 answers: any shorter round has a multiple in that range with the
    # same proportions.
    tried = (
        {address: max(1, round(weight * leads / total)) for address, weight in heaviest.items()}
        for leads in range(MAX_VARIANTS // 2, MAX_VARIANTS + 1)
    )
    fitting = [shares for shares in tried if sum(shares.values()) <= MAX_VARIANTS]
    return min(fitting, key=error, default=dict.fromkeys(heaviest, 1))


def _schedule(ring: Sequence[bytes], shares: Mapping[bytes, int]) -> Iterator[tuple[int, bytes]]:
    """Yield (rotation position, first address) for one round, spacing each address evenly.

    Each address starts at an offset given by its index in the ring, so that the turns of different
    addresses do not come in bursts.
    """
    count = len(ring)
    events = [
        (((2 * count * turn + 2 * number + 1) << _TIME_BITS) // (2 * count * shares[address]),
         number, address)
        for number, address in enumerate(ring)
        if address in shares
        for turn in range(shares[address])
    ]  # fmt: skip
    for time, number, address in sorted(events):
        yield time << _NUMBER_BITS | number, address


def _fill(
    around: Sequence[bytes], leads: Sequence[bytes], places: int
) -> Iterator[tuple[bytes, ...]]:
    """Yield an order for each first address in `leads`, filled with the least used addresses.

    `places` is the number of addresses after the first. An order long enough to use up all of a
    sender's attempts is spread over the ring, because neighbours may share a rack. That makes the
    distribution slightly less even.
    """
    others = {
        address: (*around[number + 1 :], *around[:number]) for number, address in enumerate(around)
    }
    if places == len(around) - 1:
        # Every answer has all addresses: nothing to balance, and equal orders share one tuple.
        whole = {lead: (lead, *rest) for lead, rest in others.items()}
        yield from map(whole.__getitem__, leads)
        return
    due = dict.fromkeys(around, 0)
    for lead in leads:
        rest = others[lead]
        for address in rest:
            due[address] += places
        if places + 1 < _SENDER_ATTEMPTS:
            rest = tuple(sorted(rest, key=due.__getitem__, reverse=True)[:places])
        else:
            rest = tuple(_spread(rest, due, places))
        for address in rest:
            due[address] -= len(around) - 1
        yield (lead, *rest)


def _spread(ring: Sequence[bytes], due: Mapping[bytes, int], count: int) -> Iterator[bytes]:
    """Split the ring into `count` sections; yield the address with the highest `due` in each.

    The first section begins at the overall highest, so that no address falls far behind.
    """
    first = max(range(len(ring)), key=lambda number: due[ring[number]])
    ring = (*ring[first:], *ring[:first])
    for number in range(count):
        section = ring[number * len(ring) // count : (number + 1) * len(ring) // count]
        yield max(section, key=due.__getitem__)
