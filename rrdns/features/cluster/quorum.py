"""Combines the health verdicts of several servers into one, by quorum.

These are pure functions; `membership.py` exchanges the votes.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import Final

from rrdns.model.assessment import Assessment, Assessments
from rrdns.model.targets import ALL, ANY, Quorum, TargetKey, Verdict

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
    local assessment.
    """
    decided = dict(own)
    for key, assessment in own.items():
        voters = [name for name in votes if key in votes[name]]
        if not voters:
            continue
        verdict = decide((votes[name][key] for name in voters), quorum)
        wishes = (_DOWN if key in damped.get(name, ()) else Verdict.UP for name in voters)
        is_damped = decide(wishes, quorum) is _DOWN
        if (verdict, is_damped) != (assessment.verdict, assessment.is_damped):
            decided[key] = assessment._replace(
                verdict=verdict, is_damped=is_damped, is_pending=False, is_unchecked=False
            )
    return decided


def disagreement(key: TargetKey, ballots: Iterable[Votes]) -> bool:
    """Return whether some servers see a target up, and others see it down."""
    return len({votes[key] for votes in ballots if key in votes}) > 1
