"""Tests peers on the status page, in metrics, and in API requests."""

import pytest

from rrdns.features.peers.model import Difference, Kind, PeerState, PeerStatus
from rrdns.features.peers.web import document, metrics, read_servers, table
from rrdns.model.endpoints import Endpoint

DIFFERS = PeerStatus(
    Endpoint("203.0.113.53", 53),
    PeerState.DIFFERS,
    5.0,
    (Difference(Kind.HOST, "mx1.example.com", "192.0.2.11", "<b>nothing</b>"),),
)
SILENT = PeerStatus(Endpoint("2001:db8::53", 53), PeerState.SILENT, 6.0, trouble="no answer")


def test_the_table_has_a_row_for_each_difference() -> None:
    page = "".join(table([document(DIFFERS), document(SILENT)]))
    assert '>192.0.2.11</td><td data-label="answer of the peer">&lt;b&gt;nothing' in page
    assert "[2001:db8::53]:53" in page
    assert "no answer" in page
    assert list(table([])) == []


def test_one_state_of_three_is_1() -> None:
    rows = {labels[1]: value for labels, value in metrics([SILENT])[0].samples()}
    assert rows == {"same": 0, "differs": 0, "silent": 1}


def test_each_thing_that_differs_has_a_series_of_its_own() -> None:
    others = (SILENT, DIFFERS._replace(about=("192.0.2.11", "domains")))
    rows = dict(metrics(others)[1].samples())
    assert rows == {("203.0.113.53:53", about): 1 for about in ("192.0.2.11", "domains")}


def test_servers_of_a_request_are_written_as_in_the_configuration() -> None:
    assert read_servers(["203.0.113.53", "[::1]:5353"]) == [
        Endpoint("203.0.113.53", 53),
        Endpoint("::1", 5353),
    ]
    with pytest.raises(ValueError, match="is not an IP address"):
        read_servers(["ns1.example.com"])
