"""Tests peers on the status page, in metrics, and in API requests."""

from support.stages.web import FakeBackend, control_client
from support.worlds.views import cluster

from rrdns.features.peers.model import Difference, DifferenceKind, PeerState, PeerStatus
from rrdns.features.peers.web import document, metrics, table
from rrdns.model.endpoints import Endpoint

DIFFERS = PeerStatus(
    Endpoint("203.0.113.53", 53),
    PeerState.DIFFERS,
    5.0,
    (Difference(DifferenceKind.HOST, "mx1.example.com", "192.0.2.11", "<b>nothing</b>"),),
)
SILENT = PeerStatus(Endpoint("2001:db8::53", 53), PeerState.SILENT, 6.0, trouble="no answer")


def test_the_table_has_a_row_for_each_difference() -> None:
    page = "".join(table([document(DIFFERS), document(SILENT)]))
    assert '>192.0.2.11</td><td data-label="answer of the peer">&lt;b&gt;nothing' in page
    assert "[2001:db8::53]:53" in page
    assert "no answer" in page
    assert list(table([])) == []


def test_a_trouble_shows_keys_as_code() -> None:
    silent = SILENT._replace(trouble="check `peers`")
    assert "check <code>peers</code>" in "".join(table([document(silent)]))


def test_one_state_of_three_is_1() -> None:
    rows = {labels[1]: value for labels, value in metrics([SILENT])[0].samples()}
    assert rows == {"same": 0, "differs": 0, "silent": 1}


def test_each_thing_that_differs_has_a_series_of_its_own() -> None:
    others = (SILENT, DIFFERS._replace(about=("192.0.2.11", "domains")))
    rows = dict(metrics(others)[1].samples())
    assert rows == {("203.0.113.53:53", about): 1 for about in ("192.0.2.11", "domains")}


async def test_servers_of_a_request_are_written_as_in_the_configuration(tmp_path) -> None:
    async with control_client(FakeBackend(cluster()), tmp_path) as session:
        both = [("server", "203.0.113.53"), ("server", "[::1]:5353")]
        async with session.get("/api/v1/compare", params=both) as response:
            peers = (await response.json())["other_servers"]
        assert [(each["address"], each["port"]) for each in peers] == [
            ("203.0.113.53", 53),
            ("::1", 5353),
        ]
        async with session.get("/api/v1/compare?server=ns1.example.com") as response:
            assert response.status == 400
            assert "is not an IP address" in (await response.json())["error"]
