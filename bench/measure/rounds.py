"""Paired rounds: the servers get short rounds of load in turn, in alternating order.

A change in the machine's speed then affects both rounds of a pair, and no server is always first.
"""

from collections.abc import Callable, Iterator, Sequence

from bench.loads.dnsperf import Answered
from bench.measure.running import Round, Running


def in_turn[T](things: Sequence[T], rounds: int) -> Iterator[T]:
    """Yield every item once per round, in reverse order in every second round."""
    for number in range(rounds):
        yield from things if number % 2 == 0 else reversed(things)


def measured(
    servers: Sequence[Running],
    drive: Callable[[int], Answered],
    rounds: int,
    warm_up: Callable[[int], Answered] | None = None,
) -> dict[str, list[Round]]:
    """Load each server in turn, and return the rounds by server name.

    Each server first gets the `warm_up` load, which is not measured. Raises RuntimeError if a
    figure is implausible.
    """
    if warm_up is not None:
        for server in servers:
            warm_up(server.port)
    by_server: dict[str, list[Round]] = {server.name: [] for server in servers}
    for server in in_turn(servers, rounds):
        by_server[server.name].append(server.measure(drive))
    return by_server
