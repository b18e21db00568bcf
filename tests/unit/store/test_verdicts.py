import json
import logging
from dataclasses import replace
from pathlib import Path

import pytest
from support.worlds.assessments import fast_state, fresh

from rrdns.model.targets import (
    Check,
    CheckKind,
    Envelope,
    Memory,
    ProbeResult,
    Reason,
    TargetKey,
    Verdict,
)
from rrdns.store.verdicts import EXPIRY_SECONDS, VerdictFile

UP = TargetKey("192.0.2.1", 25, Check.EHLO)
DOWN = TargetKey("2001:db8::1", 2525, Check.TCP)
NEVER_PROBED = TargetKey("192.0.2.3", 25, Check.EHLO)
STATES = {
    UP: fast_state(Verdict.UP, since=100.0, last_at=990.0, renewed_at=990.0),
    DOWN: fast_state(Verdict.DOWN, since=200.0, failures=2, last_at=980.0, renewed_at=980.0),
    NEVER_PROBED: fresh(5.0),
}


def test_verdicts_survive_with_their_times_on_another_monotonic_clock(tmp_path: Path) -> None:
    store = VerdictFile(tmp_path)
    store.save(STATES, monotonic_now=1000.0, unix_now=1_764_000_000.0)

    # Simulate a reboot: the monotonic clock has restarted, and 20 s have passed.
    restored = store.restore(monotonic_now=7.0, unix_now=1_764_000_020.0)

    assert set(restored) == {UP, DOWN}
    assert restored[UP].verdict is Verdict.UP
    assert restored[UP].since == pytest.approx(7.0 - 920.0)
    assert restored[UP].fast.last_at == pytest.approx(7.0 - 30.0)
    assert restored[DOWN].verdict is Verdict.DOWN
    assert restored[DOWN].fast.renewed_at == 7.0
    assert [path.name for path in tmp_path.iterdir()] == ["health.json"]


def test_verdicts_expire_after_five_minutes_by_their_last_probe(tmp_path: Path) -> None:
    store = VerdictFile(tmp_path)
    store.save(STATES, monotonic_now=1000.0, unix_now=5000.0)
    probed_at = 4990.0
    assert set(store.restore(0.0, probed_at + EXPIRY_SECONDS)) == {UP}
    assert store.restore(0.0, probed_at + EXPIRY_SECONDS + 0.1) == {}


@pytest.mark.parametrize(
    ("memory", "restored"),
    [
        (Memory(frozenset({"gtube"}), control=True),) * 2,
        (Memory(frozenset({"gtube"}), control=False),) * 2,
        (Memory(null_sender=True),) * 2,
        (Memory(recipient=Envelope("", "probe@check.example.com")),) * 2,
        # Earlier releases saved only the postmaster, which implies the sender.
        (Memory(postmaster=True), Memory(null_sender=True, postmaster=True)),
    ],
)
def test_what_a_node_has_accepted_and_refused_never_expires(tmp_path, memory, restored):
    store = VerdictFile(tmp_path)
    store.save({UP: replace(STATES[UP], memory=memory)}, monotonic_now=1000.0, unix_now=5000.0)
    assert store.restore(0.0, 1e6)[UP].memory == restored


def test_a_restart_does_not_return_a_node_that_owes_a_check(tmp_path):
    store, owed = VerdictFile(tmp_path), frozenset({CheckKind.AGENT})
    store.save({UP: replace(STATES[UP], must_pass=owed)}, monotonic_now=1000.0, unix_now=5000.0)
    restored = store.restore(0.0, 1e6)[UP]
    assert (restored.must_pass, restored.assessment.is_pending) == (owed, True)


def test_verdicts_from_the_future_are_not_trusted(tmp_path: Path) -> None:
    store = VerdictFile(tmp_path)
    store.save(STATES, monotonic_now=1000.0, unix_now=5000.0)
    assert store.restore(0.0, 4000.0) == {}


def test_nothing_kept_yet_is_no_problem(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    assert VerdictFile(tmp_path).restore(0.0, 0.0) == {}
    assert caplog.records == []


GOOD = {"address": "192.0.2.1", "port": 25, "check": "ehlo", "state": "up", "since": 1, "probed": 1}


@pytest.mark.parametrize(
    "content",
    [
        b"",
        b"\xff\xfe",
        b"[]",
        b"{}",
        b"[" * 100_000,
        b'{"format": 2, "targets": []}',
        b'{"format": 1}',
        b'{"format": 1, "targets": 5}',
        b'{"format": 1, "targets": [5]}',
        json.dumps({"format": 1, "targets": [{**GOOD, "check": "magic"}]}).encode(),
        json.dumps({"format": 1, "targets": [{**GOOD, "state": "odd"}]}).encode(),
        json.dumps({"format": 1, "targets": [{**GOOD, "probed": None}]}).encode(),
    ],
)
def test_a_broken_file_is_reported_and_left_alone(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, content: bytes
) -> None:
    (tmp_path / "health.json").write_bytes(content)
    assert VerdictFile(tmp_path).restore(0.0, 2.0) == {}
    assert [record.levelno for record in caplog.records] == [logging.WARNING]
    assert str(tmp_path / "health.json") in caplog.text


@pytest.mark.parametrize(("unix_now", "refused_at"), [(5020.0, -113.0), (1000.0, 7.0)])
def test_refusals_of_the_postmaster_survive_and_are_never_in_the_future(
    tmp_path, unix_now, refused_at
):
    reply = ProbeResult(Reason.REJECTED, "rcpt", 550, "No", started_at=900.0)
    memory = Memory(postmaster_refusal=reply, postmaster_refused_at=(900.0,))
    store = VerdictFile(tmp_path)
    store.save({UP: replace(STATES[UP], memory=memory)}, 1000.0, 5000.0)
    restored = store.restore(7.0, unix_now)[UP].memory
    assert restored.postmaster_refused_at == (refused_at,)
    assert restored.postmaster_refusal == replace(reply, started_at=refused_at)


def test_a_new_node_is_still_new_and_pending_after_a_long_stop(tmp_path):
    store = VerdictFile(tmp_path)
    store.save({DOWN: replace(STATES[DOWN], is_new=True)}, 1000.0, 5000.0)
    state = store.restore(7.0, 9000.0)[DOWN]
    assert (state.is_new, state.assessment.is_pending) == (True, True)
