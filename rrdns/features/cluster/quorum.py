"""Combines the health verdicts of several servers into one, by quorum.

These are pure functions; `membership.py` exchanges the votes.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import Final

from rrdns.model.conditions import ORDINARY, Conditions
from rrdns.model.targets import ALL, ANY, Health, Quorum, TargetKey, Verdict

Votes = Mapping[TargetKey, Verdict]

_DOWN: Final = Verdict.DOWN


def decide(votes: Iterable[Verdict], quorum: Quorum) -> Verdict:
    """Return DOWN if the quorum votes down, otherwise UP; UNKNOWN if there are no votes."""
    cast = list(votes)
    if not cast:
        return Verdict.UNKNOWN
    down = cast.count(_DOWN)
    if quorum == ANY:
        needed = 1
    elif quorum == ALL:
        needed = len(cast)
    elif isinstance(quorum, int):
        needed = min(quorum, len(cast))
    else:
        # "Majority" means more than half of the votes, so on a tie the address stays in DNS.
        needed = len(cast) // 2 + 1
    return _DOWN if down >= needed else Verdict.UP


def pooled(
    own: Mapping[TargetKey, Health], ballots: Iterable[Votes], quorum: Quorum
) -> dict[TargetKey, Health]:
    """Return the health of each target in `own` as decided by the cluster's quorum.

    `ballots` has the votes of all servers, including this one. A target without votes keeps its
    local health state.
    """
    every = tuple(ballots)
    states = {}
    for key, health in own.items():
        cast = [votes[key] for votes in every if key in votes]
        states[key] = Health(decide(cast, quorum).value) if cast else health
    return states


def pooled_damping(
    own: Conditions,
    votes: Mapping[str, Votes],
    damped: Mapping[str, Collection[TargetKey]],
    quorum: Quorum,
) -> Conditions:
    """Return the local target conditions, with flap damping decided by quorum.

    `votes` and `damped` are keyed by server. The quorum prevents one server with a bad link to a
    node from keeping that node out of DNS.
    """
    conditions = dict(own)
    for key in {key for name in votes for key in damped.get(name, ())}:
        wishes = (
            _DOWN if key in damped.get(name, ()) else Verdict.UP
            for name, cast in votes.items()
            if key in cast
        )
        is_damped = decide(wishes, quorum) is _DOWN
        conditions[key] = own.get(key, ORDINARY)._replace(is_damped=is_damped)
    return conditions


def disagreement(key: TargetKey, ballots: Iterable[Votes]) -> bool:
    """Return whether some servers see a target up, and others see it down."""
    return len({votes[key] for votes in ballots if key in votes}) > 1
