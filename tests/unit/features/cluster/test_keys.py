import pytest

from rrdns.features.cluster.keys import (
    Keys,
    Member,
    read_member,
    read_target,
    read_verdict,
    target_text,
    write_member,
)
from rrdns.model.targets import Check, TargetKey, Verdict

KEYS = Keys("/rrdns")
TARGET = TargetKey("2001:db8::1", 25, Check.EHLO)


def test_keys_begin_with_the_prefix_and_a_format() -> None:
    assert KEYS.member("ns1") == "/rrdns/1/members/ns1"
    assert KEYS.vote("ns1", TARGET) == "/rrdns/1/votes/ns1/2001:db8::1,25,ehlo"
    assert KEYS.wake(TARGET) == "/rrdns/1/wakes/2001:db8::1,25,ehlo"
    assert KEYS.override("server1/primary") == "/rrdns/1/orders/server1/primary"
    assert KEYS.split("/rrdns/1/orders/server1/primary") == ("orders", "server1/primary")


def test_targets_and_verdicts_are_read_back() -> None:
    assert read_target(target_text(TARGET)) == TARGET
    for text in ("", "a,b,c", "a,25,telnet", "a,25"):
        assert read_target(text) is None
    assert read_verdict(b"down") is Verdict.DOWN
    assert read_verdict(b"unknown") is None


def test_members_are_read_back() -> None:
    for quorum in ("majority", 2):
        member = Member("1", 5.0, "0.2.0", quorum)
        assert read_member(write_member(member)) == member


@pytest.mark.parametrize(
    "value",
    [
        b"",
        b"{}",
        b"[" * 4000,
        b"x" * 5000,
        b'{"quorum": [], "id": 1, "since": 1, "version": 1, "alerts": true}',
        b'{"quorum": 1, "id": "1", "since": "x", "version": "1", "alerts": true}',
        b'{"quorum": 1, "id": 1, "since": 1, "version": "1", "alerts": true}',
        b'{"quorum": true, "id": "1", "since": 1, "version": "1", "alerts": true}',
        b'{"quorum": "most", "id": "1", "since": 1, "version": "1", "alerts": true}',
    ],
)
def test_an_invalid_member_is_parsed_as_none(value: bytes) -> None:
    assert read_member(value) is None
