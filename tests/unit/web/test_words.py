"""Tests the display texts for ages, health check results and the state of secondaries."""

from typing import Any

import pytest

from rrdns.web.words import (
    age_text,
    last_notify,
    last_transfer,
    left_text,
    result_text,
    standing,
    votes_text,
)


@pytest.mark.parametrize(
    ("seconds", "age", "left"),
    [
        (-5, "0s", "0s"),
        (59, "59s", "59s"),
        (60, "1m", "1m"),
        (7199, "1h", "1h59m"),
        (86400, "1d", "1d"),
        (90061, "1d", "1d1h"),
    ],
)
def test_durations(seconds: float, age: str, left: str) -> None:
    assert (age_text(seconds), left_text(seconds)) == (age, left)


def test_the_result_of_a_probe() -> None:
    last: dict[str, Any] = {"result": "ok", "phase": None, "code": None, "text": None}
    assert result_text(last) == "ok"
    last = {"result": "busy", "phase": "ehlo", "code": 421, "text": "later"}
    assert result_text(last) == "busy in ehlo 421 later"
    refused = {"result": "unreachable", "phase": "connect", "code": None, "text": "refused"}
    assert result_text(refused) == "unreachable (connection failed): refused"


def test_how_servers_vote() -> None:
    assert votes_text({"ns1": "up", "ns2": "down", "ns3": "up"}) == "ns1, ns3 up; ns2 down"
    assert votes_text({"ns1": "up", "ns2": "up"}, 2) == "all up"
    assert votes_text({"ns1": "up", "ns2": "up"}, 3) == "ns1, ns2 up"
    assert votes_text({}) == "no votes"


def test_the_state_of_a_secondary() -> None:
    words = [standing({"behind": count}) for count in (0, 1, 2000)]
    assert words == ["up to date", "behind in 1 zone", "behind in 2,000 zones"]
    assert standing({"behind": 0, "refuses": True}) == "refuses all zones"
    assert last_transfer({"last_transfer": None}, 100) == "none since startup"
    transfer = {"zone": "a.test.", "serial": 7, "at": 40}
    assert last_transfer({"last_transfer": transfer}, 100) == "a.test. serial 7, 1m ago"
    assert last_notify({"last_notify": None}, 100) == "none"
    assert last_notify({"last_notify": {"result": "ok", "at": 99}}, 100) == "ok, 1s ago"
