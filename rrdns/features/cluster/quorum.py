"""Several servers' verdicts to one: who votes, and how many votes take an address out.

Rules of this room: pure functions. How votes travel is the business of `cluster/`.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import Final

from rrdns.health.state import TargetState
from rrdns.model.conditions import ORDINARY, Conditions
from rrdns.model.targets import ALL, ANY, Health, Quorum, Reason, TargetKey, Verdict

Votes = Mapping[TargetKey, Verdict]

_DOWN: Final = Verdict.DOWN


def vote(state: TargetState) -> Verdict | None:
    """Return what a server says of a target to the others, None where it does not know.

    A verdict from before a restart is no vote, and none is given while this machine itself is in
    trouble.
    """
    if state.verdict is Verdict.UNKNOWN:
        return None
    if state.last is not None:
        return None if state.last.reason is Reason.LOCAL else state.verdict
    # With `check: none`, only the slow checks have results.
    return state.verdict if any(check.last for check in state.slow.values()) else None


def is_doubted(state: TargetState) -> bool:
    """Return whether a target counts as up, but its last checks failed: others should look, too."""
    return state.verdict is Verdict.UP and state.failures > 0


def is_news(before: TargetState, after: TargetState) -> bool:
    """Return whether other servers should hear at once how a state changed."""
    return (vote(before), is_doubted(before)) != (vote(after), is_doubted(after))


def decide(votes: Iterable[Verdict], quorum: Quorum) -> Verdict:
    """Return what voters say together; without any it is unknown."""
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
        # More than half: with as many up as down the address stays.
        needed = len(cast) // 2 + 1
    return _DOWN if down >= needed else Verdict.UP


def pooled(
    own: Mapping[TargetKey, Health], ballots: Iterable[Votes], quorum: Quorum
) -> dict[TargetKey, Health]:
    """Return the effective state of each target of `own`, as all servers see it together.

    `ballots` has the votes of every server, this one's among them. A target without a vote keeps
    its own state.
    """
    every = tuple(ballots)
    found = {}
    for key, health in own.items():
        cast = [votes[key] for votes in every if key in votes]
        found[key] = Health(decide(cast, quorum).value) if cast else health
    return found


def pooled_damping(
    own: Conditions,
    votes: Mapping[str, Votes],
    damped: Mapping[str, Collection[TargetKey]],
    quorum: Quorum,
) -> Conditions:
    """Return a server's conditions, with flap damping as the quorum of all servers wants it.

    `votes` and `damped` are by server. One with a bad link to a node cannot hold it out alone.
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
