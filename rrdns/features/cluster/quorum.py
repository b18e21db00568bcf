"""Combines the health verdicts of several servers into one, by quorum.

These are pure functions; `membership.py` exchanges the votes.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import Final

from rrdns.features.cluster.model import ALL, ANY, Quorum
from rrdns.model.assessment import Assessment, Assessments
from rrdns.model.targets import TargetKey, Verdict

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
    own: Assessments,
    votes: Mapping[str, Votes],
    damped: Mapping[str, Collection[TargetKey]],
    quorum: Quorum,
) -> dict[TargetKey, Assessment]:
    """Return this server's assessments, with the verdicts and flap damping decided by quorum.

    `votes` and `damped` are keyed by server, and include this one. The quorum prevents one server
    with a bad link to a node from keeping that node out of DNS. A target without votes keeps its
    local verdict, and no vote returns a target that has yet to pass this server's checks.
    """
    decided = dict(own)
    for key, assessment in own.items():
        voters = [name for name in votes if key in votes[name]]
        # A server that asks for flap damping has seen failures, even if it abstains now.
        wishes = [
            _DOWN if key in damped.get(name, ()) else Verdict.UP
            for name in votes
            if name in voters or key in damped.get(name, ())
        ]
        is_damped = decide(wishes, quorum) is _DOWN if wishes else assessment.is_damped
        if is_damped != assessment.is_damped:
            decided[key] = assessment._replace(is_damped=is_damped)
        verdict = decide((votes[name][key] for name in voters), quorum)
        is_unproved = assessment.is_pending and not assessment.is_unchecked
        if voters and verdict is not assessment.verdict and (verdict is _DOWN or not is_unproved):
            decided[key] = decided[key]._replace(
                verdict=verdict, is_pending=False, is_unchecked=False
            )
    return decided


def disagreement(key: TargetKey, ballots: Iterable[Votes]) -> bool:
    """Return whether some servers see a target up, and others see it down."""
    return len({votes[key] for votes in ballots if key in votes}) > 1
