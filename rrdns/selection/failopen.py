"""Failing open: which failing addresses a host returns when too few are healthy."""

from collections.abc import Collection, Sequence
from typing import Final

from rrdns.model.assessment import Failure
from rrdns.model.targets import Verdict
from rrdns.selection.candidates import Candidate

# A node that still replies may only be overloaded.
_SILENT: Final = 3
_RANKS: Final = {
    Failure.REJECTS: 2,
    Failure.KEEPS: 2,
    Failure.STALLS: _SILENT,
    Failure.UNREACHABLE: _SILENT,
}


def most_promising(
    candidates: Sequence[Candidate], dead: Collection[str], *, uses_weights: bool
) -> list[Candidate]:
    """Return the candidates that are most likely to accept mail, although none is healthy.

    Candidates are ranked by how they respond, then by whether their node is in `dead`, then by
    having a weight above 0, and last by tier. All that share the best rank are returned.
    """

    def rank(one: Candidate) -> tuple[int, bool, bool, int]:
        member = one.member
        is_spare = uses_weights and not member.weight
        return _response(one), one.node in dead, is_spare, member.tier

    best = min(map(rank, candidates), default=None)
    return [each for each in candidates if rank(each) == best]


def dead_nodes(other_family: Sequence[Candidate]) -> set[str]:
    """Return the nodes that are down in the other address family, if any node works there.

    If all health checks of one family are blocked, those of the other still show the dead nodes.
    """
    working = {each.node for each in other_family if each.is_working}
    failing = {each.node for each in other_family if each.assessment.label == Verdict.DOWN}
    return failing - working if working else set()


def _response(one: Candidate) -> int:
    assessment = one.assessment
    if assessment.verdict is not Verdict.DOWN:
        return 0
    ranks = (_RANKS.get(failure, 1) for failure in assessment.failures)
    return max(ranks, default=0 if assessment.is_draining else _SILENT)
