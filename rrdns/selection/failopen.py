"""Failing open: which failing addresses a host returns when too few are healthy."""

from collections.abc import Collection, Sequence

from rrdns.model.conditions import Response
from rrdns.model.targets import Health
from rrdns.selection.candidates import Candidate


def most_promising(
    candidates: Sequence[Candidate], dead: Collection[str], *, uses_weights: bool
) -> list[Candidate]:
    """Return the candidates that are most likely to accept mail, although none is healthy.

    First counts how they respond, then whether their node is known to be `dead`, then a weight
    above 0, and last the tier.
    """

    def rank(one: Candidate) -> tuple[Response, bool, bool, int]:
        member = one.member
        is_spare = uses_weights and not member.weight
        return _response(one), one.node in dead, is_spare, member.tier

    best = min(map(rank, candidates), default=None)
    return [each for each in candidates if rank(each) == best]


def dead_nodes(other_family: Sequence[Candidate]) -> set[str]:
    """Return the nodes that fail in the other address family too, while others pass there.

    If all checks of one family are blocked, those of the other still tell which nodes are dead.
    """
    working = {each.node for each in other_family if each.is_working}
    failing = {each.node for each in other_family if each.checked is Health.DOWN}
    return failing - working if working else set()


def _response(one: Candidate) -> Response:
    if one.checked is Health.DOWN:
        return one.condition.response
    # Only senders that verify certificates defer their mail at an unfit address.
    return Response.DEFERS if one.checked is Health.UNFIT else Response.ACCEPTS
