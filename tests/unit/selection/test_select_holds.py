"""Flap damping of a host that needs its fallback to do without the flapping address."""

import itertools
from dataclasses import replace
from pathlib import Path

import pytest
from support.worlds.hosts import CONDITIONS, LETTERS, count, situation
from support.worlds.tables import configure

from rrdns.model.hosts import OWN_ADDRESS
from rrdns.model.names import from_text
from rrdns.model.targets import Family, ProbeSettings, Target
from rrdns.selection.select import select
from rrdns.selection.snapshot import make_snapshot

EXAMPLE = Path(__file__).parents[3] / "config" / "load-balancer.yaml"


def selections(own, spare, need=1, spare_need=1):
    """Select for balancers (7, 8) and their fallback (1, 2, 3); "/" precedes the IPv6 words."""
    fallback, assessments = situation(*spare.split("/"), min_healthy=count(spare_need))
    fallback = replace(fallback, name=from_text("mx3.example.com."))
    host, states = situation(*own.split("/"), min_healthy=count(need))
    members = []
    for member in host.members:
        address = member.target.address
        target = Target(f"{address[:-1]}{int(address[-1]) + 6}", ProbeSettings())
        assessments[target.key] = states[member.target.key]
        members.append(replace(member, node="mx1", role=OWN_ADDRESS, target=target))
    host = replace(host, members=tuple(members), fallback=fallback.name)
    return select(host, assessments, fallback=fallback)


def returned(selected):
    digits = (
        "".join(one.target.address[-1] for one in each.selected) for each in selected.values()
    )
    return "/".join(digits).rstrip("/")


@pytest.mark.parametrize(
    ("own", "spare", "addresses"),
    [
        ("h", "u u", "12"),
        ("h", "d u", "2"),
        ("h", "h u", "2"),
        ("h d", "u", "1"),
        ("h p", "u", "1"),
        # The fallback is no better.
        *(("h", spare, "7") for spare in ("d", "p", "?", "l", "a", "h", "h h", "F F")),
        # The host's own addresses go first, and the quota and the exemption for load still apply.
        ("h u", "u", "8"),
        ("h 2u", "u", "8"),
        ("h h", "u", "8"),
        ("B B", "u", "78"),
        # Each family needs a replacement of its own.
        ("h/h", "u/u", "1/1"),
        ("h/u", "u/u", "1/7"),
        ("u/h", "u/u", "7/1"),
        ("h/h", "u", "1/7"),
        ("h/h", "d/u", "7/1"),
        ("h", "u/u", "1"),
    ],
)
def test_a_flapping_address_yields_to_a_steady_fallback(own, spare, addresses):
    assert returned(selections(own, spare)) == addresses


def test_both_hosts_keep_their_min_healthy():
    assert returned(selections("h", "u d", spare_need=2)) == "7"
    assert returned(selections("h u", "d", need=2)) == "78"
    selected = selections("h u", "u u", need=2)
    assert returned(selected) == "12"
    assert not selected[Family.IPV4].degraded


@pytest.mark.parametrize(("spare", "is_held"), [("u", True), ("d", False)])
def test_a_host_is_degraded_while_its_only_address_is_held_out(spare, is_held):
    selection = selections("h", spare)[Family.IPV4]
    assert selection.choices[0].is_held_out is selection.degraded is is_held
    assert bool(selection.stand_ins) is is_held
    assert not selection.failopen


@pytest.mark.parametrize(("need", "addresses"), [(1, "2"), (2, "1")])
def test_an_address_is_not_held_out_if_the_fallback_would_return_it(need, addresses):
    fallback, assessments = situation("h u", min_healthy=count(need))
    host, _ = situation("h")
    assert returned(select(host, assessments, fallback=fallback)) == addresses


def test_a_hold_follows_changes_of_the_fallback_alone():
    config = configure(EXAMPLE.read_text())
    snapshot = make_snapshot(config, {})
    mx1, mx3 = ((from_text(f"mx{n}.example.com."), Family.IPV4.rrtype) for n in (1, 3))
    (balancer,), nodes = (snapshot.answers[key].selection.selected for key in (mx1, mx3))
    for letter in itertools.chain(*itertools.permutations("udph", 2)):
        assessments = {node.target.key: (LETTERS | CONDITIONS)[letter] for node in nodes}
        assessments[balancer.target.key] = CONDITIONS["h"]
        snapshot = make_snapshot(config, assessments, previous=snapshot)
        assert snapshot.answers[mx1].selection.selected == (nodes if letter == "u" else (balancer,))
