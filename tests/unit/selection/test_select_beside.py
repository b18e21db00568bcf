"""How a fallback host and an operator's overrides affect address selection."""

from dataclasses import replace

import pytest
from support.worlds.hosts import ONE, count, make_host, numbers

from rrdns.model.assessment import Assessment
from rrdns.model.hosts import Host, MinHealthy
from rrdns.model.names import from_text
from rrdns.model.targets import Family, Override, TargetKey, Verdict
from rrdns.selection.select import Overrides, select

# --- Selection with a fallback host -----------------------------------------------------------


def make_fallback(
    v4: str, v6: str = "", min_healthy: MinHealthy = ONE
) -> tuple[Host, dict[TargetKey, Assessment]]:
    """Return a fallback host whose addresses end in 5, 6 and 7, and their health states."""
    host, _ = make_host(f"u u u u {v4}", f"u u u u {v6}", min_healthy)
    _, healths = make_host(f"u u u u {v4}", f"u u u u {v6}")
    members = tuple(member for member in host.members if member.target.address[-1] > "4")
    name = from_text("mx3.example.com.")
    return Host(name, members, min_healthy=min_healthy), healths


@pytest.mark.parametrize(
    ("own", "fallback", "selected", "failopen"),
    [
        (("u", ""), ("u u", "u"), ("1", ""), False),
        (("d", ""), ("u u", "u"), ("56", ""), False),
        (("d", ""), ("u d", ""), ("5", ""), False),
        (("d", ""), ("d 2u 2d", ""), ("6", ""), False),
        (("d", ""), ("? p", ""), ("5", ""), False),
        (("d", ""), ("d d", "u"), ("1", ""), True),
        (("d", "d"), ("u", ""), ("5", ""), False),
        (("d", "d"), ("d", "u"), ("1", "5"), True),
        (("d", "d"), ("u", "u"), ("5", "5"), False),
        (("d", "d"), ("d", "d"), ("1", "1"), True),
        (("d", "u"), ("u", "u"), ("5", "1"), False),
        (("d", "u"), ("d", "u"), ("1", "1"), True),
        # A pending address gets no mail while the fallback host is healthy.
        (("p", ""), ("u", ""), ("5", ""), False),
        (("p", ""), ("p", ""), ("1", ""), False),
        (("p", ""), ("d", ""), ("1", ""), False),
    ],
)
def test_the_fallback_stands_in(
    own: tuple[str, str], fallback: tuple[str, str], selected: tuple[str, str], failopen: bool
) -> None:
    other, others_healths = make_fallback(*fallback)
    host, healths = make_host(*own)
    host = replace(host, fallback=other.name)
    selections = select(host, {**others_healths, **healths}, {}, other)
    assert tuple(map(numbers, selections.values())) == selected
    for one, text, states in zip(selections.values(), selected, own, strict=True):
        assert one.by_fallback == ("5" in text or "6" in text)
        assert one.failopen == (failopen and states == "d" and not one.by_fallback)
        assert one.degraded == (states == "d")


def test_the_fallback_must_reach_its_own_need_and_the_host_its_own() -> None:
    other, others_healths = make_fallback("u d", min_healthy=count(2))
    host, healths = make_host("u d", min_healthy=count(2))
    host = replace(host, fallback=other.name)
    selection = select(host, {**others_healths, **healths}, {}, other)[Family.IPV4]
    assert (numbers(selection), selection.failopen, selection.by_fallback) == ("12", True, False)
    selection = select(host, {**others_healths, **healths}, {}, replace(other, min_healthy=ONE))[
        Family.IPV4
    ]
    assert (numbers(selection), selection.failopen, selection.by_fallback) == ("5", False, True)
    # The host is not degraded, because one of its own addresses is healthy.
    assert not selection.degraded


def test_the_fallbacks_own_fallback_is_not_used() -> None:
    other, others_healths = make_fallback("d")
    host, healths = make_host("d")
    other = replace(other, fallback=from_text("mx9.example.com."))
    selections = select(
        replace(host, fallback=other.name), {**others_healths, **healths}, {}, other
    )
    assert numbers(selections[Family.IPV4]) == "1"


def test_why_the_fallback_stands_in_or_does_not() -> None:
    other, others_healths = make_fallback("u d 2u")
    host, healths = make_host("u d", min_healthy=count(2))
    host = replace(host, fallback=other.name)
    selection = select(host, {**others_healths, **healths}, {}, other)[Family.IPV4]
    assert [choice.why for choice in (*selection.choices, *selection.stand_ins)] == [
        "healthy, but too few addresses are healthy: mx3.example.com. is used instead",
        "down",
        "healthy",
        "down",
        "healthy, kept in reserve: a lower tier has enough healthy addresses",
    ]
    other = replace(other, min_healthy=count(3))
    selection = select(host, {**others_healths, **healths}, {}, other)[Family.IPV4]
    assert [
        (choice.selected, choice.why) for choice in (*selection.choices, *selection.stand_ins)
    ] == [
        (True, "healthy"),
        (True, "down, returned because too few are healthy (fail open)"),
        (False, "healthy, but too few addresses are healthy: the fallback host is not used"),
        (False, "down"),
        (False, "healthy, but too few addresses are healthy: the fallback host is not used"),
    ]


# --- Selection with an operator's overrides ---------------------------------------------------


UP, DOWN = Override(Verdict.UP, 1.0), Override(Verdict.DOWN, 2.0, 3.0, "new disks")


@pytest.mark.parametrize(
    ("overrides", "selected"),
    [
        ({}, "1"),
        ({("server1", None): DOWN}, "2"),
        ({("server2", None): UP}, "12"),
        ({("server1", "primary"): DOWN, ("server2", "primary"): UP}, "2"),
        ({("server1", "primary"): UP, ("server1", None): DOWN}, "1"),
        ({("server1", "primary"): DOWN, ("server1", None): UP, ("server2", None): UP}, "2"),
        ({("server1", "secondary"): DOWN, ("server3", None): DOWN}, "1"),
    ],
)
def test_an_override_beats_the_probes(overrides: Overrides, selected: str) -> None:
    host, healths = make_host("u d")
    selection = select(host, healths, overrides)[Family.IPV4]
    assert numbers(selection) == selected
    for choice in selection.choices:
        said = overrides.get((choice.member.node, "primary")) or overrides.get(
            (choice.member.node, None)
        )
        assert choice.override == said
        if said is not None:
            assert choice.assessment == Assessment(said.state)
            assert choice.why.startswith(f"{said.state} by an operator's override")
            assert ("(new disks)" in choice.why) == (said is DOWN)


def test_an_overridden_target_is_no_longer_pending() -> None:
    host, healths = make_host("u p")
    selection = select(host, healths, {("server2", None): UP})[Family.IPV4]
    assert numbers(selection) == "12"


def test_all_down_by_override_fails_open() -> None:
    host, healths = make_host("u u")
    overrides: Overrides = {(node, None): DOWN for node in ("server1", "server2")}
    selection = select(host, healths, overrides)[Family.IPV4]
    assert (numbers(selection), selection.failopen, selection.degraded) == ("12", True, True)
    assert selection.choices[0].why == (
        "down by an operator's override (new disks), returned because the host has no safer address"
    )
