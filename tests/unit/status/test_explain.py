from dataclasses import replace

import pytest
from support.worlds.assessments import Assessed
from support.worlds.snapshots import contents
from support.worlds.views import CUSTOMER, UNIX_NOW, cluster, host, make_view, member

from rrdns.model.names import to_text
from rrdns.model.snapshot import HostAnswer
from rrdns.model.targets import Check, Override, Verdict
from rrdns.model.zones import Profile
from rrdns.selection.select import Overrides, select
from rrdns.status.explain import explanation
from rrdns.status.feature_status import FeatureStatus
from rrdns.status.view import View
from rrdns.status.words import age_text, left_text


def selected(overrides: Overrides) -> View:
    """Return a view of the test nodes, with the answers that result from these overrides."""
    view = cluster()
    healths = {key: state.assessment for key, state in view.states.items()}
    answers = {
        (host.name, family.rrtype): HostAnswer(
            selection,
            (tuple(each.target.packed for each in selection.selected),)
            if selection.selected
            else (),
        )
        for host in view.config.hosts()
        for family, selection in select(host, healths, overrides).items()
    }
    return replace(view, snapshot=replace(view.snapshot, answers=answers), overrides=overrides)


def test_each_address_of_a_host_shows_its_probes_and_its_override() -> None:
    override = Override(Verdict.DOWN, UNIX_NOW - 300, UNIX_NOW + 7200, "new disks")
    document = explanation(selected({("server1", None): override}), "MX1.example.com", "a")
    assert (document["name"], document["type"], document["rcode"]) == (
        "mx1.example.com.",
        "A",
        "NOERROR",
    )
    first, second = document["host"]["addresses"]
    assert (first["address"], first["state"]) == ("192.0.2.11", "down")
    assert first["override"]["reason"] == "new disks"
    assert first["probed"] == {"state": "up", "since": UNIX_NOW - 60}
    assert second["last"]["phase"] == "banner"
    assert second["override"] is None
    lines = [line for line in document["text"] if "server" in line]
    assert lines[0].endswith(
        "; set 5m ago, for another 2h; passing its checks for 1m; ok: 250 mx ready (2s ago);"
        " passed EHLO"
    )
    assert lines[1].endswith("; failing its checks for 1m; sent no greeting in time (2s ago)")


def test_the_host_of_an_mx_name_is_explained_as_if_it_were_asked_for() -> None:
    view = selected({("server1", None): Override(Verdict.DOWN, UNIX_NOW, None, "new disks")})
    profile = Profile("default", contents("@ MX 10 mx2.example.com.", "any."))
    view = replace(view, snapshot=replace(view.snapshot, domains={CUSTOMER: profile}))
    mx, alone = (
        explanation(view, to_text(CUSTOMER), "MX"),
        explanation(view, "mx2.example.com", "A"),
    )
    assert mx["text"][2:4] == alone.pop("text")[2:4]
    assert "passing its checks" in mx["text"][3]
    assert mx["mx_hosts"] == [alone]


def test_an_override_without_an_end_and_a_target_that_was_not_probed() -> None:
    view = selected({("mx4.example.com", "address"): Override(Verdict.UP, UNIX_NOW)})
    document = explanation(view, "mx4.example.com.", "A")
    (line,) = [line for line in document["text"] if "203.0.113.10" in line and "mx4" in line][:1]
    assert line.endswith("; set 0s ago; not checked for 1m")


def test_a_target_that_is_never_checked_says_so() -> None:
    mx1 = host("mx1.example.com.", member("server1", "primary", "192.0.2.11", check=Check.NONE))
    (entry,) = (
        line
        for line in explanation(make_view(mx1), "mx1.example.com", "A")["text"]
        if "server1" in line
    )
    assert entry.endswith("; never checked")


def test_a_name_without_a_host_has_no_addresses() -> None:
    document = explanation(cluster(), "www.example.net", "MX")
    assert (document["rcode"], document["host"]) == ("REFUSED", None)
    assert document["text"][0].startswith("www.example.net. MX: REFUSED")


def test_ages_are_in_their_largest_unit() -> None:
    assert [age_text(age) for age in (-1, 0.4, 59, 60, 7199, 7200, 90000)] == [
        "0s", "0s", "59s", "1m", "1h", "2h", "1d",
    ]  # fmt: skip
    assert [left_text(left) for left in (-1, 59, 60, 7199, 7200, 90061)] == [
        "0s", "59s", "1m", "1h59m", "2h", "1d1h",
    ]  # fmt: skip


@pytest.mark.parametrize("is_outvoted", [True, False])
def test_an_address_that_only_this_server_sees_down_names_the_vote(is_outvoted) -> None:
    votes = {"ns1": "down", "ns2": "up", "ns3": "up" if is_outvoted else "down"}
    view = replace(cluster(), features=(FeatureStatus(node_keys=lambda _: {"votes": votes}),))
    if is_outvoted:
        view = replace(view, assessments=dict.fromkeys(view.assessments, Assessed.UP))
    lines = explanation(view, "mx1.example.com", "A")["text"]
    named = [line for line in lines if "cluster outvotes this server (ns2, ns3 up; ns1" in line]
    assert ["192.0.2.21" in line for line in named] == [True] * is_outvoted
