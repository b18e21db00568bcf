"""Tests that one cluster member sends each alert: one that checks the address concerned."""

from dataclasses import replace

from support.worlds.views import UNIX_NOW, make_view

from rrdns.features.alerts.lifecycle import Alert
from rrdns.features.alerts.model import Key
from rrdns.features.alerts.sharing import Sharing, sent_by_this_server
from rrdns.features.cluster.state import Cluster
from rrdns.model.targets import Check, TargetKey, Verdict

HOST: Key = ("RrdnsHostDegraded", frozenset({("host", "mx1")}))


def down(address: str) -> Key:
    return "RrdnsNodeDown", frozenset({("address", address)})


def is_shared(rule: str) -> bool:
    return rule != "RrdnsBlind"


def sharing(name: str, votes: dict[str, list[str]], **more: object) -> Sharing:
    """Return a member's `Sharing`; members earlier in `votes` have been running longer."""
    cluster = Cluster(
        name=name,
        connected=True,
        alone_since=None,
        quorum="majority",
        members={each: (float(at), "0", "majority") for at, each in enumerate(votes)},
        votes={
            each: {TargetKey(address, 25, Check.EHLO): Verdict.UP for address in addresses}
            for each, addresses in votes.items()
        },
        since={},
        name_taken=False,
        alert_senders=frozenset(votes),
    )
    return Sharing(make_view(), cluster._replace(**more), is_shared)


def test_a_member_that_checks_an_address_sends_its_alerts() -> None:
    votes = {"ns1": ["a"], "ns2": ["a", "new"], "ns3": ["a", "new"], "ns9": ["another"]}
    ours = {
        name: [key for key in (HOST, *map(down, ("a", "new", "none"))) if one.is_ours(key)]
        for name in votes
        for one in [sharing(name, votes)]
    }
    assert ours == {
        "ns1": [HOST, down("a"), down("none")],
        "ns2": [down("new")],
        "ns3": [],
        # ns9 belongs to another cluster with the same etcd prefix, so it sends its own host alert.
        "ns9": [HOST],
    }
    assert sharing("ns3", votes).is_ours(("RrdnsBlind", frozenset()))


def test_a_member_sends_once_it_is_cut_off_for_a_lease_period() -> None:
    votes = {"ns1": ["a"], "ns2": ["a"]}
    assert sharing("ns2", votes, alone_since=UNIX_NOW - 100).is_ours(HOST)
    # A member that has been cut off for less than a lease period does not send alerts yet.
    assert not sharing("ns1", votes, alone_since=UNIX_NOW + 1).is_ours(HOST)
    assert not sharing("ns2", votes, alert_senders=frozenset()).is_ours(HOST)


def test_an_alert_that_a_peer_sent_is_marked_as_sent() -> None:
    votes = {"ns1": ["a"], "ns2": ["a"]}
    alerts = {key: Alert(key, 1.0, UNIX_NOW) for key in (HOST, down("a"))}
    sent_alerts = {key: replace(each, group="1") for key, each in alerts.items()}
    names = sent_by_this_server({**alerts, HOST: sent_alerts[HOST]}, is_shared)
    assert len(names) == 1
    assert (
        sent_by_this_server({HOST: replace(sent_alerts[HOST], group="")}, is_shared) == frozenset()
    )
    for name, has_returned, counts_as_sent in (
        ("ns2", False, True),
        ("ns1", False, False),
        ("ns1", True, True),
    ):
        one = sharing(name, votes, sent_alerts=names)
        learned = one.with_those_of_others(alerts, has_returned=has_returned)
        assert [each.group is not None for each in learned.values()] == [counts_as_sent, False]
