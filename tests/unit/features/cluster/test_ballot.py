"""Tests that a member writes only changed keys to etcd, and all keys after an error."""

from unittest.mock import AsyncMock

import pytest

from rrdns.features.cluster.ballot import Ballot
from rrdns.features.cluster.etcd import EtcdError
from rrdns.features.cluster.keys import Keys
from rrdns.model.assessment import Evidence
from rrdns.model.targets import Check, TargetKey, Verdict

ONE, TWO = (TargetKey(f"192.0.2.{number}", 25, Check.EHLO) for number in (1, 2))
FIRST, SECOND = (f"/r/1/votes/ns1/192.0.2.{number},25,ehlo" for number in (1, 2))
SEEN, SENT_ALERTS = "/r/1/seen/ns1", "/r/1/told/ns1"
EVIDENCE = "/r/1/checks/ns1/192.0.2.2,25,ehlo"
DAMPED = "/r/1/damped/ns1"


async def test_changes_are_written_until_etcd_has_them() -> None:
    ballot, etcd = Ballot(Keys("/r"), "ns1"), AsyncMock()

    async def written() -> object:
        etcd.write.reset_mock()
        await ballot.write(etcd, 7)
        return etcd.write.await_args and etcd.write.await_args.args[0]

    ballot.votes = {ONE: Verdict.UP, TWO: Verdict.DOWN}
    assert await written() == {
        FIRST: b"up",
        SECOND: b"down",
        SEEN: b"0",
        SENT_ALERTS: b"",
        DAMPED: b"",
    }
    assert await written() is None
    ballot.votes, ballot.seen = {ONE: Verdict.DOWN}, 12
    ballot.wakes.add(ONE)
    changed = {FIRST: b"down", SECOND: None, "/r/1/wakes/192.0.2.1,25,ehlo": b"ns1"}
    etcd.write.side_effect = EtcdError("a trouble")
    with pytest.raises(EtcdError):
        await written()
    etcd.write.side_effect = None
    assert await written() == {**changed, SEEN: b"12"}
    ballot.sent_alerts = frozenset({"b", "a"})
    assert await written() == {SENT_ALERTS: b"a b"}
    ballot.damped = frozenset({ONE})
    damped = {DAMPED: b"192.0.2.1,25,ehlo"}
    assert await written() == damped
    ballot.resend_all([TWO])
    assert await written() == {
        FIRST: b"down",
        SECOND: None,
        EVIDENCE: None,
        SEEN: b"12",
        SENT_ALERTS: b"a b",
        **damped,
    }


async def test_evidence_is_written_before_its_vote_and_only_if_it_changes() -> None:
    ballot, etcd = Ballot(Keys("/r"), "ns1"), AsyncMock()
    ballot.votes = {TWO: Verdict.DOWN}
    ballot.details = {TWO: Evidence(frozenset({"fast"}), frozenset({"eicar"}))}
    await ballot.write(etcd, 7)
    await ballot.write(etcd, 7)
    ballot.details = {}
    await ballot.write(etcd, 7)
    first, second = (call.args[0] for call in etcd.write.await_args_list)
    assert list(first.items())[:2] == [(EVIDENCE, b"+fast -eicar"), (SECOND, b"down")]
    assert second == {EVIDENCE: None}


async def test_keys_lost_during_a_write_are_written_again() -> None:
    ballot, etcd = Ballot(Keys("/r"), "ns1"), AsyncMock()
    ballot.votes = {ONE: Verdict.UP}
    etcd.write.side_effect = lambda *_: ballot.resend_all()
    await ballot.write(etcd, 7)
    await ballot.write(etcd, 7)
    first, second = (call.args[0] for call in etcd.write.await_args_list)
    assert first == second == {FIRST: b"up", SEEN: b"0", SENT_ALERTS: b"", DAMPED: b""}
