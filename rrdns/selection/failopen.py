"""Failing open: which further addresses a host returns when too few are healthy.

Mail must never be worse off than with static round robin.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from typing import NamedTuple

from rrdns.model.assessment import Failure, Harm
from rrdns.model.targets import Verdict
from rrdns.selection.candidates import Candidate, Eligibility


class Answer(NamedTuple):
    """The addresses of one family that a host returns; `Selection` describes the fields."""

    best: Sequence[Candidate] = ()
    fillers: Sequence[Candidate] = ()
    failopen: bool = False
    one_at_a_time: bool = False


def fail_open(
    usable: Sequence[Candidate],
    candidates: Sequence[Candidate],
    need: int,
    dead: Collection[str],
    *,
    has_alternative: bool,
) -> Answer:
    """Return the usable addresses, or else the best of the others, and fillers up to `need`.

    - While another host works, the best have the lowest `_risk`. They take turns, so that senders
      reach that host: Postfix tries five addresses across all MX hosts, and only two that greet.
    - When nothing passes the checks, they may be wrong, and the best are the `_likeliest`. These
      also join addresses that cannot be checked, which may be dead too.
    - Fillers are taken by their `_risk`, harmful ones too: the operator asked for that number.
    - A drained node may be rebooting, so it is never a filler, and never joins a usable address.
    """
    nothing_passes = not has_alternative and all(each.cannot_be_checked for each in usable)
    if nothing_passes:
        best = [*usable, *_likeliest(undrained(candidates, usable) if usable else candidates, dead)]
    elif usable:
        best = [*usable]
    else:
        least = min(_risk(each, dead) for each in candidates)
        best = [each for each in candidates if _risk(each, dead) == least]
    others = sorted(undrained(candidates, best), key=lambda one: _risk(one, dead))
    fillers = others[: max(0, need - len(best))]
    if nothing_passes and any(Failure.STALLS in each.assessment.failures for each in best):
        # The nodes may only greet late, and one that takes no connection shares none of their load.
        fillers = [each for each in fillers if Failure.UNREACHABLE not in each.assessment.failures]
    takes_turns = has_alternative and not usable and len(best) + len(fillers) > 1
    return Answer(best, fillers, failopen=True, one_at_a_time=takes_turns)


def undrained(candidates: Iterable[Candidate], taken: Iterable[Candidate] = ()) -> list[Candidate]:
    """Return the candidates that are not drained, except those with an address in `taken`."""
    addresses = {each.member.target.packed for each in taken}
    return [
        each
        for each in candidates
        if each.standing is not Eligibility.DRAINED and each.member.target.packed not in addresses
    ]


def _risk(one: Candidate, dead: Collection[str]) -> tuple[int, ...]:
    """Return a key that sorts the least harmful address first.

    A sender moves on from a harmless address, but a bounce or a delivered virus is final. So even a
    drained address goes before one that is known to do harm. A pending one is unproved, not failed.
    One that may still take mail goes before an unreachable one, and a quick reply before a wait.
    """
    harm, failures = one.assessment.harm, one.assessment.failures
    return (
        harm is Harm.CERTAIN,
        one.standing is Eligibility.DRAINED,
        one.standing is Eligibility.FAILED,
        one.standing is Eligibility.PENDING,
        harm is Harm.POSSIBLE,
        Failure.UNREACHABLE in failures,
        Failure.STALLS in failures,
        len(failures),
        one.node in dead,
        *one.place,
    )


def _likeliest(candidates: Sequence[Candidate], dead: Collection[str]) -> list[Candidate]:
    """Return the candidates that may work if the checks are wrong.

    Nothing tells which failure is the checks' own: nodes may refuse only the test sender, or greet
    late. So each way of failing stays, with its lowest tier. While others remain, these go:

    - Drained addresses, then unreachable ones.
    - Those that do a harm that fewer than half of the reachable ones show. A wrong check would
      show it on the others too.
    - Those that fail in more ways than others, then those of `dead` nodes.
    """
    shown = [each.assessment.failures for each in undrained(candidates)]
    reachable = [own for own in shown if own and Failure.UNREACHABLE not in own]
    harms = Counter(failure for own in reachable for failure in own if failure.is_harmful)
    rare = {harm for harm, count in harms.items() if 2 * count < len(reachable)}

    def doubt(one: Candidate) -> tuple[int, ...]:
        own = one.assessment.failures
        return (
            one.standing is Eligibility.DRAINED,
            Failure.UNREACHABLE in own,
            not rare.isdisjoint(own),
            len(own) or one.assessment.harm is Harm.POSSIBLE,
            one.node in dead,
        )

    least = min(map(doubt, candidates), default=None)
    best = sorted((each for each in candidates if doubt(each) == least), key=lambda one: one.place)
    lowest = {each.assessment.failures: each.place for each in reversed(best)}
    return [each for each in best if each.place == lowest[each.assessment.failures]]


def dead_nodes(other_family: Sequence[Candidate]) -> set[str]:
    """Return the nodes that are down in the other address family, if any node works there.

    If all health checks of one family are blocked, those of the other still show the dead nodes.
    """
    working = {each.node for each in other_family if each.is_working}
    failing = {each.node for each in other_family if each.assessment.label == Verdict.DOWN}
    return failing - working if working else set()
