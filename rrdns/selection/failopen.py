"""Failing open: which further addresses a host returns when too few are healthy.

An address is left out only where that helps the mail; otherwise a host stays close to static round
robin. tests/simulation lists the situations in which the checks cannot tell what helps.
"""

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from rrdns.model.assessment import Failure, Harm
from rrdns.selection.candidates import Candidate, Eligibility

# The checks have seen this harm done. A rejection, in contrast, may be meant for the checks alone.
_PROVED_HARM: Final = frozenset({Failure.UNFILTERED, Failure.KEEPS})
_HARM: Final = _PROVED_HARM | {Failure.REJECTS}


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
    *,
    has_alternative: bool,
) -> Answer:
    """Return the usable addresses, or else the best of the others, and fillers up to `need`.

    - While another host works, the best are the `_safest`. They take turns, so that senders reach
      that host: Postfix tries five addresses across all MX hosts, and only two that greet.
    - When nothing passes the checks, they may be wrong: see `_possibly_working`. These also join
      addresses that cannot be checked, which may be dead too.
    - Fillers are taken by their `_risk`. They may reject the checks, because the operator asked for
      that number, but they are not known to keep mail or to deliver it unfiltered.
    - A drained node may be rebooting, so it is never a filler, and never joins a usable address.
    """
    best: Sequence[Candidate]
    fillers: list[Candidate] = []
    if not has_alternative and all(each.cannot_be_checked for each in usable):
        possible = _possibly_working(undrained(candidates, usable) if usable else candidates)
        # As fillers, the unreachable ones leave room in each answer for one that is reachable.
        best = [*usable, *filter(_is_reachable, possible)] or possible
        fillers = undrained(possible, best)
        candidates = [each for each in candidates if _is_reachable(each) or each in possible]
    else:
        best = usable or _safest(candidates)
    others = undrained(candidates, (*best, *fillers))
    others = sorted((each for each in others if not _shows(each, _PROVED_HARM)), key=_risk)
    fillers += others[: max(0, need - len(best) - len(fillers))]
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


def _is_reachable(one: Candidate) -> bool:
    return Failure.UNREACHABLE not in one.assessment.failures


def _may_harm(one: Candidate) -> bool:
    return one.assessment.harm is not Harm.NONE


def _shows(one: Candidate, failures: frozenset[Failure]) -> bool:
    return not failures.isdisjoint(one.assessment.failures)


def _risk(one: Candidate) -> tuple[int, ...]:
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
        *one.place,
    )


def _safest(candidates: Sequence[Candidate]) -> list[Candidate]:
    """Return the candidates with the lowest `_risk`.

    If most of them reject the checks, the name server may be on a block list, and the other host
    may serve other customers. Then a node that is switched off must not displace them all.
    """
    rejecting = [
        one for one in undrained(candidates) if one.assessment.failures == {Failure.REJECTS}
    ]
    if 2 * len(rejecting) > len(candidates):
        candidates = list(filter(_is_reachable, candidates))
    least = min(map(_risk, candidates))
    return [each for each in candidates if _risk(each) == least]


def _possibly_working(candidates: Sequence[Candidate]) -> list[Candidate]:
    """Return the candidates that may work if the checks are wrong.

    Nothing tells which failure is the checks' own: nodes may refuse only the test sender, ban the
    name server, or greet late. While others remain, only these go:

    - Drained addresses. If all are drained, those that fail their checks.
    - Those that do harm, if most reachable ones do not. A wrong check would show on those too.
    - Those with a proved harm, if most reachable ones have none, or if they have a second failure.
      If all have one, they all stay: one that refuses the checks may have been repaired.
    - Unreachable ones, if others are known to work: one is overloaded and passes now and then, or
      at least half of all greet late, for which senders wait.
    """
    pool = undrained(candidates) or list(candidates)
    pool = [one for one in pool if not (one.assessment.failures or _may_harm(one))] or pool
    reachable = list(filter(_is_reachable, pool))
    left_out = [
        one for one in pool if _shows(one, _PROVED_HARM) and len(one.assessment.failures) > 1
    ]
    for harm in (_HARM, _PROVED_HARM):
        harmful = [each for each in reachable if _shows(each, harm)]
        if 2 * len(harmful) < len(reachable):
            left_out += harmful
    late = sum(Failure.STALLS in each.assessment.failures for each in reachable)
    others_work = 2 * late >= len(pool) or any(each.assessment.was_busy for each in reachable)
    addresses = {each.member.target.packed for each in left_out}
    if not all(_shows(each, _PROVED_HARM) for each in pool):
        pool = [each for each in pool if each.member.target.packed not in addresses] or pool
    if others_work:
        pool = list(filter(_is_reachable, pool)) or pool
    return pool
