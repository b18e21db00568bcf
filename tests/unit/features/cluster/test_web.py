import io
import re
from dataclasses import replace
from typing import Any

from rich.console import Console
from support.wire.metrics_page import samples
from support.worlds.assessments import Assessed
from support.worlds.views import UNIX_NOW, cluster, make_view

from rrdns.cli.tables import render
from rrdns.features.alerts.messages import Conditions
from rrdns.features.alerts.rules import RULES
from rrdns.features.cluster import web
from rrdns.features.cluster.state import Cluster
from rrdns.model.targets import Verdict
from rrdns.status.concerns import Level
from rrdns.status.entries import status, summary
from rrdns.status.headline import headline
from rrdns.status.view import View
from rrdns.web.status_page import render as page_of

MEMBERS = {"ns1": (5.0, "0.2.0", "majority"), "ns2": (6.0, "0.2.0", "majority")}


def _view(**changes: Any) -> View:
    view = cluster()
    keys = list(view.states)
    state = Cluster(
        name="ns1",
        connected=True,
        alone_since=None,
        quorum="majority",
        members=MEMBERS,
        votes={"ns1": {keys[0]: Verdict.DOWN}, "ns2": {keys[0]: Verdict.UP}},
        since={keys[0]: UNIX_NOW - 5},
        name_taken=False,
    )
    return replace(
        view,
        assessments={keys[0]: Assessed.UP, keys[1]: Assessed.PENDING},
        features=(web.status(state._replace(**changes), view.config),),
    )


def test_the_status_has_votes_and_their_result() -> None:
    document = status(_view())
    assert document["cluster"] == {
        "name": "ns1",
        "connected": True,
        "alone": False,
        "alone_since": None,
        "quorum": "majority",
        "members": [
            {"name": "ns1", "since": 5.0, "version": "0.2.0"},
            {"name": "ns2", "since": 6.0, "version": "0.2.0"},
        ],
        "troubles": [],
    }
    first, second, third = document["nodes"][:3]
    assert first["votes"] == {"ns1": "down", "ns2": "up"}
    assert (first["state"], first["since"]) == ("up", UNIX_NOW - 5)
    # Without votes the node's state is unknown, although this server's own check sees it down.
    assert (second["state"], second["probed"]["state"], second["votes"]) == ("unknown", "down", {})
    assert third["state"] == "unknown"


def test_an_outage_of_etcd_is_a_ticket_and_a_warning() -> None:
    alone = _view(connected=False, alone_since=UNIX_NOW - 600, votes={})
    view = make_view(features=alone.features)
    alerts = {name for name, _ in Conditions().evaluate(view, []).values}
    severities = {rule.name: rule.severity for rule in RULES if rule.name in alerts}
    assert severities == {"RrdnsClusterAlone": "ticket"}
    assert headline(status(view), UNIX_NOW).level is Level.WARNING


def test_a_standalone_server_has_no_cluster_status() -> None:
    document = status(cluster())
    assert "cluster" not in document
    assert "votes" not in document["nodes"][0]
    assert samples(cluster(), "rrdns_cluster_members") == {}


def test_cluster_problems_are_reported() -> None:
    other = {**MEMBERS, "ns2": (6.0, "0.2.0", 2)}
    view = _view(connected=False, name_taken=True, members=other, why="PERMISSION_DENIED")
    assert status(view)["cluster"]["troubles"] == [
        "no connection to etcd; the last votes of the other members still count: PERMISSION_DENIED",
        "another server is also called ns1: set cluster.name on one of them",
        "the quorum is majority on this server, but is set differently on ns2",
    ]


def test_missing_members_and_differing_targets_are_reported() -> None:
    key = next(iter(cluster().states))
    votes = {"ns1": {key: Verdict.DOWN}, "ns2": {key: Verdict.UP}}
    other = {key._replace(address="192.0.2.99"): Verdict.UP}
    view = _view(votes={**votes, "ns3": other, "ns4": {}}, left={"ns5": 1_700_000_000.0})
    assert status(view)["cluster"]["troubles"] == [
        "ns5 has been missing from the cluster since 2023-11-14 22:13:20 UTC: either that server"
        " is down, or it cannot reach etcd and"
        " uses only its own health checks",
        "this server has no health check in common with ns3: give all servers of a"
        " cluster the same configuration, and each cluster its own cluster.prefix",
    ]


def test_the_screen_and_the_page_show_votes_and_since_when_a_server_is_alone() -> None:
    view = _view(alone_since=1_700_000_000.0)
    document = status(view)
    screen = Console(width=200, record=True, file=io.StringIO())
    screen.print(render(document, UNIX_NOW))
    text = screen.export_text()
    assert "cluster: ns1; members: ns1, ns2; quorum majority" in text
    assert "cluster: this server is alone: etcd does not accept its votes" in text
    assert "only its own health checks since 2023-11-14 22:13:20 UTC" in text
    assert re.search(r"192\.0\.2\.11:25 +up +ns2 up; ns1 down +in ", text)
    page = "".join(page_of(view, summary(view), document["nodes"], document["hosts"]))
    assert "this server is alone" in page
    assert "in rotation; ns2 up; ns1 down" in page
    # A member that is cut off counts as not connected even if etcd responds, as a full etcd does
    # while it rejects votes.
    assert samples(view, "rrdns_cluster_connected") == {"": 0.0}


def test_metrics_count_votes() -> None:
    labels = 'address="192.0.2.11",node="server1",port="25",role="primary"'
    assert samples(_view(), "rrdns_cluster_connected") == {"": 1.0}
    assert samples(_view(), "rrdns_cluster_members") == {"": 2.0}
    votes = samples(_view(), "rrdns_cluster_votes")
    assert votes[f'{labels},vote="up"'] == votes[f'{labels},vote="down"'] == 1.0
    assert samples(_view(), "rrdns_cluster_disagreement")[labels] == 1.0
