"""Address selection: cases for each step of `select`, and invariants for every host."""

from collections.abc import Mapping

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.worlds.assessments import Assessed
from support.worlds.hosts import count, make_host, numbers, percent

from rrdns.model.assessment import Assessment
from rrdns.model.hosts import Host, MinHealthy, Selection
from rrdns.model.targets import Family, TargetKey
from rrdns.selection.select import select


@pytest.mark.parametrize(
    ("members", "min_healthy", "selected", "failopen", "degraded"),
    [
        # With a single tier, the healthy addresses are returned.
        ("u", count(1), "1", False, False),
        ("u u u", count(1), "123", False, False),
        ("u d u", count(1), "13", False, False),
        ("d d u", count(1), "3", False, False),
        ("? d u", count(1), "13", False, False),
        ("? d d", count(1), "1", False, False),
        # With no healthy address, the host fails open.
        ("d", count(1), "1", True, True),
        ("d d d", count(1), "123", True, True),
        # The host fails open if fewer than `min_healthy` addresses are healthy.
        ("u u d", count(2), "12", False, False),
        ("u d d", count(2), "12", True, False),
        ("u u u", count(9), "123", False, False),
        ("u u d", count(9), "123", True, False),
        ("u d d d", percent(25), "1", False, False),
        ("u d d d d", percent(25), "12", True, False),
        ("u u d d d", percent(25), "12", False, False),
        ("u u d", percent(50), "12", False, False),
        ("u d d", percent(50), "12", True, False),
        ("u u", percent(100), "12", False, False),
        ("u d", percent(100), "12", True, False),
        ("u d", percent(300), "12", True, False),
        ("u u", percent(300), "12", False, False),
        # A `min_healthy` of 0 is treated as 1.
        ("u d", count(0), "1", False, False),
        ("d d", count(0), "12", True, True),
        ("d d", percent(0), "12", True, True),
        # With several tiers: the lowest tier that has enough healthy addresses, else all tiers,
        # else fail open.
        ("u 2u", count(1), "1", False, False),
        ("2u u", count(1), "2", False, False),
        ("9u u", count(1), "2", False, False),
        ("d 2u 3u", count(1), "2", False, False),
        ("d 2d 3u", count(1), "3", False, False),
        ("u u 2u", count(2), "12", False, False),
        ("u d 2u 2u", count(2), "34", False, False),
        ("u d 2u 2d", count(2), "13", False, False),
        ("u d 2u 2d 3d", count(3), "123", True, False),
        ("d d 2d", count(1), "123", True, True),
        ("5d 5d 7d", count(1), "123", True, True),
        ("2d 1d", count(1), "12", True, True),
        # Addresses that have yet to pass their checks ("p") fill up before failed ones.
        ("u p", count(1), "1", False, False),
        ("? p", count(1), "1", False, False),
        ("d p", count(1), "2", False, False),
        ("p", count(1), "1", False, False),
        ("p p", count(2), "12", False, False),
        ("d p", count(2), "12", True, False),
        ("u p p", count(3), "123", True, False),
        ("u p p", percent(100), "123", True, False),
        ("u d p", count(2), "13", True, False),
        ("p 2u", count(1), "2", False, False),
        ("p 2u 2d", count(2), "12", True, False),
    ],
)
def test_one_family(
    members: str, min_healthy: MinHealthy, selected: str, failopen: bool, degraded: bool
) -> None:
    host, healths = make_host(members, min_healthy=min_healthy)
    selection = select(host, healths)[Family.IPV4]
    assert (numbers(selection), selection.failopen, selection.degraded) == (
        selected,
        failopen,
        degraded,
    )
    assert select(host, healths)[Family.IPV6] == Selection(host, Family.IPV6, (), False, False)
    turned, healths = make_host("", members, min_healthy)
    selection = select(turned, healths)[Family.IPV6]
    assert (numbers(selection), selection.failopen, selection.degraded) == (
        selected,
        failopen,
        degraded,
    )


@pytest.mark.parametrize(
    ("v4", "v6", "min_healthy", "selected"),
    [
        ("u u", "u u", count(1), ("12", "12")),
        ("u u", "d u", count(1), ("12", "2")),
        ("u u", "d d", count(1), ("12", "")),
        ("d d", "d u", count(1), ("12", "2")),
        ("d d", "d d", count(1), ("12", "12")),
        ("u u", "u d", count(2), ("12", "")),
        ("u d", "u d", count(2), ("12", "12")),
        ("d d", "p", count(1), ("12", "1")),
        # AAAA records are omitted only if the IPv4 addresses have actually passed a health check.
        ("? ?", "d d", count(1), ("12", "12")),
        ("d d", "? ?", count(1), ("12", "12")),
        ("u d", "u u", count(2), ("12", "12")),
        ("u d", "d d", count(2), ("12", "")),
        # Too few IPv4 addresses are no reason to omit IPv6 addresses that count as healthy.
        ("u d", "? ?", count(2), ("12", "12")),
        ("u", "p", count(1), ("1", "1")),
        ("d", "", count(1), ("1", "")),
    ],
)
def test_two_families(v4: str, v6: str, min_healthy: MinHealthy, selected: tuple[str, str]) -> None:
    selections = select(*make_host(v4, v6, min_healthy))
    assert (numbers(selections[Family.IPV4]), numbers(selections[Family.IPV6])) == selected


def test_why_ipv6_is_withheld() -> None:
    selection = select(*make_host("u u", "u d", count(2)))[Family.IPV6]
    assert (
        selection.choices[0].why
        == "healthy, but too few addresses are healthy: only IPv4 is returned"
    )


def test_a_family_left_to_the_other_is_degraded_and_not_failopen() -> None:
    selection = select(*make_host("u", "d d"))[Family.IPV6]
    assert (selection.failopen, selection.degraded) == (False, True)


# --- Invariants that hold for any host --------------------------------------------------------


def test_a_target_without_a_health_is_unknown() -> None:
    host, _ = make_host("d d")
    selection = select(host, {})[Family.IPV4]
    assert [choice.assessment for choice in selection.choices] == [
        Assessed.UNKNOWN,
        Assessed.UNKNOWN,
    ]
    assert numbers(selection) == "12"


def test_a_host_without_members_answers_nothing() -> None:
    host, healths = make_host("")
    for family, selection in select(host, healths).items():
        assert selection == Selection(host, family, (), failopen=False, degraded=False)


@pytest.mark.parametrize(
    ("v4", "v6", "min_healthy", "whys"),
    [
        ("u ? d", "", count(1), ["healthy", "unknown, counts as healthy", "down"]),
        (
            "u d",
            "",
            count(2),
            ["healthy", "down, returned because too few are healthy (fail open)"],
        ),
        (
            "u p",
            "",
            count(1),
            ["healthy", "has yet to pass its checks"],
        ),
        (
            "d p",
            "",
            count(1),
            ["down", "has yet to pass its checks, returned because no other address is healthy"],
        ),
        (
            "u 2u",
            "",
            count(1),
            ["healthy", "healthy, kept in reserve: a lower tier has enough healthy addresses"],
        ),
        (
            "u d 2u 2u 3u",
            "",
            percent(40),
            [
                "healthy, but its tier has fewer than 2 healthy addresses (min_healthy)",
                "down",
                "healthy",
                "healthy",
                "healthy, kept in reserve: a lower tier has enough healthy addresses",
            ],
        ),
        (
            "d d 2d",
            "",
            count(1),
            ["down, returned because too few are healthy (fail open)"] * 3,
        ),
    ],
)
def test_whys(v4: str, v6: str, min_healthy: MinHealthy, whys: list[str]) -> None:
    selection = select(*make_host(v4, v6, min_healthy))[Family.IPV4]
    assert [choice.why for choice in selection.choices] == whys


WORDS = st.lists(
    st.tuples(st.sampled_from(["", "2", "3"]), st.sampled_from("ud?p")).map("".join), max_size=6
).map(" ".join)
NEEDS = st.builds(MinHealthy, st.integers(0, 120), st.booleans())


@given(WORDS, WORDS, NEEDS)
@pytest.mark.untraced
def test_any_host(v4: str, v6: str, min_healthy: MinHealthy) -> None:
    host, healths = make_host(v4, v6, min_healthy)
    selections = select(host, healths)
    for family, selection in selections.items():
        check_family(host, family, selection, healths)
    if host.members:
        assert any(selection.selected for selection in selections.values())
    for one, other in (tuple(selections.values()), tuple(selections.values())[::-1]):
        if one.choices and not one.selected:
            assert other.selected
            assert not other.failopen or Assessed.UP in [each.assessment for each in other.choices]


def check_family(
    host: Host, family: Family, selection: Selection, healths: Mapping[TargetKey, Assessment]
) -> None:
    assert (selection.host, selection.family) == (host, family)
    assert tuple(choice.member for choice in selection.choices) == host.considered(family)
    states = [choice.assessment for choice in selection.choices]
    assert states == [healths[choice.member.target.key] for choice in selection.choices]
    healthy = [state in (Assessed.UP, Assessed.UNKNOWN) for state in states]
    for choice in selection.choices:
        assert choice.why
        if choice.selected and choice.assessment == Assessed.DOWN:
            assert selection.failopen
        if choice.selected and choice.assessment == Assessed.PENDING:
            assert selection.failopen or not any(healthy)
    if selection.failopen:
        assert selection.selected
    if selection.degraded:
        assert states == [Assessed.DOWN] * len(states)
