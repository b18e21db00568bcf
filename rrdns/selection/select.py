"""Selection: which of its addresses a host answers with, and why; see docs/health.md.

Pure functions from a host and the states of its targets to selections.
"""

from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import NamedTuple

from rrdns.model.hosts import Choice, Host, Member, MinHealthy, Selection
from rrdns.model.names import to_text
from rrdns.model.targets import Family, Health, Override, TargetKey

# By (node, role); the role None is for all roles of the node without an override of their own.
Overrides = Mapping[tuple[str, str | None], Override]
NO_OVERRIDES: Overrides = MappingProxyType({})

_FAMILIES = tuple(Family)
_OTHER = {Family.IPV4: Family.IPV6, Family.IPV6: Family.IPV4}
_HEALTHY = (Health.UP, Health.UNKNOWN)
_HEALTH_TEXT = {
    Health.UP: "healthy",
    Health.UNKNOWN: "unknown, counts as healthy",
    Health.PENDING: "new, without a verdict yet",
    Health.DOWN: "down",
    Health.UNFIT: "its certificate fits no TLSA record of this host",
}


class _Candidates(NamedTuple):
    """A host's members of one family; other values refer to them by their position in `members`.

    `considered` leaves out pending members while another one is healthy. So a reload that adds dead
    nodes changes neither the number that is needed nor a fail-open answer. `reaching` is what
    steps 1 and 2 select, empty if neither reaches the need.
    """

    members: tuple[Member, ...]
    overrides: Sequence[Override | None]
    healths: Sequence[Health]
    considered: Sequence[int]
    healthy: Sequence[int]
    reaching: Sequence[int]


_NOBODY = _Candidates((), (), (), (), (), ())


def select(
    host: Host,
    healths: Mapping[TargetKey, Health],
    overrides: Overrides = NO_OVERRIDES,
    fallback: Host | None = None,
) -> Mapping[Family, Selection]:
    """Return a host's selection in both families; a target that `healths` lacks is unknown.

    An override takes precedence over the health of its node's targets, and the override of a role
    over that of its node. `fallback` is the host that `host.fallback` names.

    With need = min(number considered, `min_healthy`), the selection is: (1) the healthy addresses
    of the lowest-numbered tier that has some and reaches the need; (2) else the healthy ones of all
    tiers, if they reach it; (3) else the fallback's selection by steps 1 and 2, in families that
    the host itself has; (4) else none, if the other family has an answer by steps 1 to 3; (5) else
    all addresses of the lowest tier and all healthy ones. So a host with members always answers in
    at least one family, also with a `min_healthy` of 0.
    """
    own = {family: _candidates(host, family, healths, overrides) for family in _FAMILIES}
    asked = {
        family: _candidates(fallback, family, healths, overrides)
        for family in _FAMILIES
        if fallback is not None and own[family].members and not own[family].reaching
    }
    answers = {
        family
        for family in _FAMILIES
        if own[family].reaching or (family in asked and asked[family].reaching)
    }
    return {
        family: _selection(host, family, own[family], asked.get(family), answers)
        for family in _FAMILIES
    }


def _candidates(
    host: Host, family: Family, healths: Mapping[TargetKey, Health], overrides: Overrides
) -> _Candidates:
    members = host.considered(family)
    if not members:
        return _NOBODY
    overridden: list[Override | None] = []
    states: list[Health] = []
    healthy: list[int] = []
    pending: list[int] = []
    settled: list[int] = []
    for position, member in enumerate(members):
        override = overrides.get((member.node, member.role)) or overrides.get((member.node, None))
        state = healths.get(member.target.key, Health.UNKNOWN)
        if override is not None:
            state = Health(override.state.value)
        overridden.append(override)
        states.append(state)
        (pending if state is Health.PENDING else settled).append(position)
        if state in _HEALTHY:
            healthy.append(position)
    considered = settled if healthy else range(len(members))
    healthy = healthy or pending
    reaching = _reaching(members, healthy, _need(host.min_healthy, considered))
    return _Candidates(members, overridden, states, considered, healthy, reaching)


def _need(min_healthy: MinHealthy, considered: Sequence[int]) -> int:
    count = len(considered)
    wanted = -(-count * min_healthy.value // 100) if min_healthy.percent else min_healthy.value
    return min(count, wanted)


def _reaching(members: Sequence[Member], healthy: Sequence[int], need: int) -> Sequence[int]:
    for tier in sorted({members[position].tier for position in healthy}):
        in_tier = _of_tier(members, healthy, tier)
        if len(in_tier) >= need:
            return in_tier
    return healthy if len(healthy) >= need else ()


def _of_tier(members: Sequence[Member], positions: Sequence[int], tier: int) -> list[int]:
    return [position for position in positions if members[position].tier == tier]


def _selection(
    host: Host,
    family: Family,
    own: _Candidates,
    asked: _Candidates | None,
    answers: set[Family],
) -> Selection:
    if not own.members:
        return Selection(host, family, (), False, False)
    failopen = not answers
    selected = set(own.reaching)
    instead = ""
    if failopen:
        lowest = min(own.members[position].tier for position in own.considered)
        selected = {*_of_tier(own.members, own.considered, lowest), *own.healthy}
    elif not selected and family in answers and host.fallback is not None:
        instead = f"{to_text(host.fallback)} stands in"
    elif not selected:
        instead = f"{_OTHER[family].text} answers alone"
    return Selection(
        host=host,
        family=family,
        choices=_choices(own, selected, instead),
        failopen=failopen,
        degraded=not own.healthy,
        stand_ins=() if asked is None else _stand_ins(asked),
    )


def _stand_ins(asked: _Candidates) -> tuple[Choice, ...]:
    selected = set(asked.reaching)
    return _choices(asked, selected, "" if selected else "it does not stand in")


def _choices(found: _Candidates, selected: set[int], instead: str) -> tuple[Choice, ...]:
    return tuple(
        Choice(
            found.members[position],
            found.healths[position],
            position in selected,
            _why(position, found, position in selected, instead),
            found.overrides[position],
        )
        for position in range(len(found.members))
    )


def _why(position: int, found: _Candidates, selected: bool, instead: str) -> str:
    state, override = found.healths[position], found.overrides[position]
    text = _HEALTH_TEXT[state] if override is None else _override_text(override)
    healthy = position in found.healthy
    if selected and not healthy:
        return f"{text}, answered because too few are healthy (fail open)"
    if selected and state is Health.PENDING:
        return f"{text}, answered because no other is healthy"
    if not selected and state is Health.PENDING and not healthy:
        return f"{text}, stays out until the first probes are through"
    if not selected and healthy and instead:
        return f"{text}, but too few are: {instead}"
    if not selected and healthy:
        return f"{text}, kept in reserve: a lower tier has enough"
    return text


def _override_text(override: Override) -> str:
    reason = f" ({override.reason})" if override.reason else ""
    return f"{override.state} by an operator's override{reason}"
