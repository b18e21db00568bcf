"""Selection: which of its addresses a host answers with, and why; see docs/health.md.

Pure functions from a host and the states of its targets to selections.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from rrdns.model.assessment import Assessments
from rrdns.model.hosts import Choice, Host, MinHealthy, Policy, Selection
from rrdns.model.names import to_text
from rrdns.model.targets import Family
from rrdns.selection.candidates import (
    NO_OVERRIDES,
    Candidate,
    Eligibility,
    Overrides,
    candidate,
    keep_full,
    nodes_amid_load,
    nodes_to_hold_out,
)
from rrdns.selection.failopen import dead_nodes, most_promising

__all__ = ["NO_OVERRIDES", "Overrides", "select"]

_FAMILIES = tuple(Family)
_USABLE = (Eligibility.HEALTHY, Eligibility.UNVERIFIED, Eligibility.FULL)
_HEALTH_TEXT = {
    "up": "healthy",
    "unknown": "unknown, counts as healthy",
    "pending": "new, not checked yet",
    "down": "down",
    "unfit": "its certificate is not valid for this host",
}


class _Pool(NamedTuple):
    """The candidates of one host in one address family.

    - `usable` are the candidates that count as healthy.
    - `enough` are the candidates to return according to steps 1 and 2 of `select`. It is empty if
      too few are usable.
    - `held_out` are healthy candidates that flap damping has removed.
    """

    candidates: Sequence[Candidate] = ()
    usable: Sequence[Candidate] = ()
    enough: Sequence[Candidate] = ()
    held_out: Sequence[Candidate] = ()

    def of(self, standing: Eligibility) -> list[Candidate]:
        return [each for each in self.candidates if each.standing is standing]


_NO_POOLS = dict.fromkeys(_FAMILIES, _Pool())


class _Answer(NamedTuple):
    """The addresses of one family that a host returns."""

    chosen: Sequence[Candidate] = ()
    failopen: bool = False
    one_at_a_time: bool = False


def select(
    host: Host,
    assessments: Assessments,
    overrides: Overrides = NO_OVERRIDES,
    fallback: Host | None = None,
    *,
    has_alternative: bool = False,
) -> Mapping[Family, Selection]:
    """Return a host's selection for both address families.

    `fallback` is the host that `host.fallback` names. `has_alternative` means that another host has
    a healthy address, which senders must be able to reach.

    The required number of healthy addresses is `min_healthy`, or the number of addresses if that is
    lower. The first step that applies gives the selection:

    - Step 1: the healthy addresses of the lowest-numbered tier that has the required number (and at
      least one).
    - Step 2: the healthy addresses of all tiers, if together they reach the required number.
    - Step 3: the fallback's selection by steps 1 and 2, in the families that the host itself has.
    - Step 4: the host fails open.

    A host with IPv4 addresses always returns at least one A record. A host with only IPv6 addresses
    always returns at least one AAAA record.
    """
    own = _pools(host, host, assessments, overrides)
    lacking = [family for family in _FAMILIES if own[family].candidates and not own[family].enough]
    spare = _NO_POOLS
    if fallback is not None and lacking:
        pools = _pools(host, fallback, assessments, overrides)
        spare = {**spare, **{family: pools[family] for family in lacking}}
    ipv4, ipv6 = (
        _answer(host, own, spare, family, has_alternative=has_alternative) for family in _FAMILIES
    )
    if ipv4.chosen and _is_ipv6_dispensable(ipv4, ipv6, has_alternative=has_alternative):
        ipv6 = _Answer()
    return {
        family: _selection(host, family, own[family], spare[family], answer)
        for family, answer in zip(_FAMILIES, (ipv4, ipv6), strict=True)
    }


# --- Selecting among a host's healthy addresses (steps 1 and 2 of `select`) -------------------


def _pools(
    host: Host, owner: Host, assessments: Assessments, overrides: Overrides
) -> dict[Family, _Pool]:
    """Return the pools that `owner`, the host itself or its fallback, offers to `host`."""
    families = {
        family: [candidate(host, one, assessments, overrides) for one in owner.considered(family)]
        for family in _FAMILIES
    }
    everyone = [each for candidates in families.values() for each in candidates]
    amid_load = nodes_amid_load(everyone)
    flapping = nodes_to_hold_out(everyone, amid_load)
    families = {family: keep_full(each, amid_load) for family, each in families.items()}
    uses_weights = host.policy == Policy.PROPORTIONAL
    return {
        family: _pool(candidates, owner.min_healthy, flapping, uses_weights=uses_weights)
        for family, candidates in families.items()
    }


def _pool(
    candidates: Sequence[Candidate],
    min_healthy: MinHealthy,
    flapping: Collection[str],
    *,
    uses_weights: bool,
) -> _Pool:
    # Pending addresses (new, not yet checked) count only if no other is usable. So a reload that
    # adds dead nodes changes neither the required healthy count nor a fail-open answer.
    considered = [each for each in candidates if each.standing is not Eligibility.PENDING]
    usable = [each for each in considered if each.standing in _USABLE]
    if not usable:
        considered = list(candidates)
        usable = [each for each in candidates if each.standing is Eligibility.PENDING]
    if uses_weights and any(each.member.weight for each in usable):
        considered = [each for each in considered if each.member.weight]
        usable = [each for each in usable if each.member.weight]
    need = _need(min_healthy, len(considered))
    if flapping:
        held_out = [each for each in usable if each.node in flapping and each.assessment.is_damped]
        steady = [each for each in usable if each not in held_out]
        enough = _enough(steady, need)
        if any(each.is_working for each in enough):
            return _Pool(candidates, steady, enough, held_out)
    return _Pool(candidates, usable, _enough(usable, need))


def _need(min_healthy: MinHealthy, count: int) -> int:
    wanted = -(-count * min_healthy.value // 100) if min_healthy.percent else min_healthy.value
    return min(count, wanted)


def _enough(usable: Sequence[Candidate], need: int) -> Sequence[Candidate]:
    for tier in sorted({each.member.tier for each in usable}):
        in_tier = [each for each in usable if each.member.tier == tier]
        if len(in_tier) >= need:
            return in_tier
    return usable if len(usable) >= need else ()


# --- Using the fallback host, or failing open (steps 3 and 4 of `select`) ---------------------


def _answer(
    host: Host,
    own: Mapping[Family, _Pool],
    spare: Mapping[Family, _Pool],
    family: Family,
    *,
    has_alternative: bool,
) -> _Answer:
    pool = own[family]
    enough = pool.enough or spare[family].enough
    if not pool.candidates or not all(map(_cannot_be_checked, enough)):
        return _Answer(enough)
    # Addresses that cannot be checked are returned, but may be dead too: add the failing ones.
    failing = pool.of(Eligibility.FAILED)
    usable = enough or pool.usable
    if not usable and not failing:
        # All of the host's own addresses are drained. They are the last resort, after the
        # fallback's addresses.
        usable, failing = spare[family].usable, spare[family].of(Eligibility.FAILED)
        if not usable and not failing:
            failing = pool.of(Eligibility.DRAINED)
    dead = dead_nodes(own[Family.IPV6 if family is Family.IPV4 else Family.IPV4].candidates)
    failing = most_promising(failing, dead, uses_weights=host.policy == Policy.PROPORTIONAL)
    if usable and failing and failing[0].member.tier > min(each.member.tier for each in usable):
        failing = []
    if enough and not failing:
        return _Answer(enough)
    if not has_alternative or len(failing) < 2:
        return _Answer([*usable, *failing], failopen=True)
    # Return only one failing address, so that senders still reach the healthy MX host: Postfix
    # tries five addresses across all MX hosts, and only two that get past the greeting.
    if usable:
        return _Answer([*usable, failing[host.rank % len(failing)]], failopen=True)
    return _Answer(failing, failopen=True, one_at_a_time=True)


def _cannot_be_checked(one: Candidate) -> bool:
    return one.assessment.is_unchecked and not one.is_working


def _is_ipv6_dispensable(ipv4: _Answer, ipv6: _Answer, *, has_alternative: bool) -> bool:
    """Return whether a host with an IPv4 answer should return no AAAA record.

    The reverse never happens: a sender without IPv6 bounces mail for a host without an A record.
    """
    if all(each.standing is Eligibility.DRAINED for each in ipv6.chosen):
        return True
    if ipv4.failopen:
        # Each further address that does not work uses up one of the sender's attempts.
        return has_alternative and not any(each.is_working for each in ipv6.chosen)
    return ipv6.failopen and (has_alternative or any(each.is_working for each in ipv4.chosen))


# --- Explaining why each address is returned or left out --------------------------------------


def _selection(host: Host, family: Family, own: _Pool, spare: _Pool, answer: _Answer) -> Selection:
    chosen = _identities(answer.chosen)
    by_fallback = not chosen.isdisjoint(_identities(spare.candidates))
    instead = ""
    if by_fallback and host.fallback is not None:
        instead = f"{to_text(host.fallback)} is used instead"
    elif not chosen:
        instead = "only IPv4 is returned"
    return Selection(
        host=host,
        family=family,
        choices=_choices(own, chosen, instead),
        failopen=answer.failopen,
        degraded=bool(own.candidates) and not own.usable,
        stand_ins=_choices(spare, chosen, "" if by_fallback else "the fallback host is not used"),
        one_at_a_time=answer.one_at_a_time,
    )


def _identities(candidates: Iterable[Candidate]) -> set[int]:
    # Compare candidates by identity: a host and its fallback may have equal members, and hashing a
    # member is slow.
    return set(map(id, candidates))


def _choices(pool: _Pool, chosen: Collection[int], instead: str) -> tuple[Choice, ...]:
    usable, held_out = _identities(pool.usable), _identities(pool.held_out)
    choices = []
    for each in pool.candidates:
        is_selected, is_held_out = id(each) in chosen, id(each) in held_out
        why = _state_text(each)
        if is_held_out:
            why += ", but held out because it is flapping"
        elif is_selected:
            why += _why_selected(each, is_usable=id(each) in usable)
        else:
            why += _why_left_out(each, instead, is_usable=id(each) in usable)
        is_full = each.standing is Eligibility.FULL
        choices.append(
            Choice(
                each.member, each.effective, is_selected, why, each.override, is_full, is_held_out
            )
        )
    return tuple(choices)


def _state_text(one: Candidate) -> str:
    if (override := one.override) is not None:
        reason = f" ({override.reason})" if override.reason else ""
        return f"{override.state} by an operator's override{reason}"
    if one.standing is Eligibility.DRAINED:
        return "drained by its agent"
    return "full (421)" if one.standing is Eligibility.FULL else _HEALTH_TEXT[one.assessment.label]


def _why_selected(one: Candidate, *, is_usable: bool) -> str:
    if one.standing is Eligibility.DRAINED:
        return ", returned because the host has no other address"
    if not is_usable:
        return ", returned because too few are healthy (fail open)"
    if one.standing is Eligibility.FULL:
        return ", returned because the other nodes are also under load"
    return (
        ", returned because no other address is healthy"
        if one.standing is Eligibility.PENDING
        else ""
    )


def _why_left_out(one: Candidate, instead: str, *, is_usable: bool) -> str:
    if is_usable and instead:
        return f", but too few addresses are healthy: {instead}"
    if is_usable:
        return ", kept in reserve: a lower tier has enough healthy addresses"
    if one.standing is Eligibility.PENDING:
        return ", stays out until its first check has a result"
    return ", kept in reserve: its weight is 0" if one.standing in _USABLE else ""
