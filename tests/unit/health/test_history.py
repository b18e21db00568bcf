"""Tests the outage history: the recorded events, restarts, and the limits on its size."""

from dataclasses import replace

import pytest
from support.worlds.assessments import Assessed
from support.worlds.views import host, make_view, member

from rrdns.health import history_recorder
from rrdns.health.history import (
    RETENTION_SECONDS,
    SERVER_STOPPED,
    Event,
    EventKind,
    History,
    Minute,
    NodeAddress,
    Subject,
)
from rrdns.health.history_recorder import MAX_EVENTS_PER_SUBJECT, HistoryRecorder
from rrdns.model.assessment import Failure
from rrdns.model.targets import Override, Verdict
from rrdns.selection.snapshot import make_snapshot

MEMBERS = [member(f"node{n}", "primary", f"192.0.2.{n}", verify=True) for n in (1, 2, 3)]
PLACES = [NodeAddress(f"node{n}", "primary", f"192.0.2.{n}", 25) for n in (1, 2, 3)]
KEYS = [each.target.key for each in MEMBERS]
MX1, MX2 = (host(f"mx{n}.example.com.", *MEMBERS) for n in (1, 2))
CONFIG = make_view(MX1, MX2).config
UP, DOWN = Assessed.UP, Assessed.DOWN
UP_MINUTE, NO_DATA = Minute(has_data=True), Minute(has_data=False)


def snapshot(*healths, config=CONFIG, **inputs):
    return make_snapshot(config, dict(zip(KEYS, (*healths, UP, UP, UP), strict=False)), **inputs)


def recorder(*timed_snapshots):
    result = HistoryRecorder(lambda key: f"timeout at {key.address}")
    for now, each in timed_snapshots:
        result.record(each, now)
    return result


def events(recorded, now=10_000):
    return [
        (each.subject.kind, each.start, each.end, each.reason)
        for each in recorded.history().between(0, now)
    ]


def test_an_overloaded_node_that_stays_in_dns_has_no_outage():
    busy = UP._replace(was_busy=True)
    full = DOWN._replace(failures=frozenset({Failure.DEFERS}), is_full=True, was_busy=True)
    assert events(recorder((0, snapshot()), (10, snapshot(full, busy, busy)))) == []


def test_an_outage_is_one_event_although_two_hosts_have_the_address():
    recorded = recorder((0, snapshot()), (10, snapshot(DOWN)))
    assert not recorded.record(snapshot(DOWN), 20)
    assert events(recorded) == [(EventKind.OUTAGE, 10, None, "timeout at 192.0.2.1")]
    assert recorded.record(snapshot(), 30)
    assert events(recorded) == [(EventKind.OUTAGE, 10, 30, "timeout at 192.0.2.1")]


@pytest.mark.parametrize(
    ("health", "inputs", "kind", "reason"),
    [
        (DOWN, {"overrides": {("node1", None): Override(Verdict.DOWN, 0, None, "disks")}},
         EventKind.DRAIN, "disks"),
        (DOWN, {"overrides": {("node1", None): Override(Verdict.UP, 0)}}, EventKind.FORCED_UP, ""),
        (DOWN._replace(is_draining=True), {},
         EventKind.DRAIN, "timeout at 192.0.2.1"),
        (UP._replace(is_damped=True), {},
         EventKind.HELD_OUT, "flap damping"),
        (UP._replace(invalid_for=frozenset({"mx1.example.com"})), {},
         EventKind.INVALID_CERTIFICATE, "not valid for an MX host"),
        (Assessed.UNKNOWN, {}, EventKind.UNCHECKED, "no health check result"),
        (Assessed.PENDING, {}, EventKind.UNCHECKED, "waiting to pass its checks"),
    ],
)  # fmt: skip
def test_other_states_of_an_address(health, inputs, kind, reason):
    recorded = recorder((10, snapshot(health, **inputs)), (70, snapshot()))
    assert events(recorded) == [(kind, 10, 70, reason)]


def test_the_wait_for_a_first_result_is_no_event():
    assert events(recorder((10, snapshot(Assessed.PENDING)), (11, snapshot()))) == []


def test_hosts_that_fail_open_or_use_their_fallback():
    config = make_view(
        replace(host("mx1.example.com.", MEMBERS[0]), fallback=MX2.name),
        host("mx2.example.com.", MEMBERS[1]),
    ).config
    recorded = recorder((1, snapshot(DOWN, config=config)), (2, snapshot(UP, DOWN, config=config)))
    assert [each[:3] for each in recorded.history().events if each.subject.host] == [
        (Subject(EventKind.DEGRADED, None, "mx1.example.com.", "ipv4"), 1, 2),
        (Subject(EventKind.FAIL_OPEN, None, "mx2.example.com.", "ipv4"), 2, None),
    ]


@pytest.mark.parametrize(
    ("healths", "drained", "reason"),
    [
        ((DOWN, DOWN, DOWN), "", "too few healthy addresses"),
        ((UP, UP, UP), "123", "too many addresses are drained"),
        ((DOWN, UP, UP), "23", "too many addresses are drained or down"),
    ],
)
def test_failing_open_blames_health_only_without_drains(healths, drained, reason):
    overrides = {(f"node{n}", None): Override(Verdict.DOWN, 0, None, "") for n in drained}
    recorded = recorder((1, snapshot(*healths, overrides=overrides)))
    assert {each.reason for each in recorded.history().events if each.subject.host} == {reason}


def test_a_removed_node_keeps_its_events_and_a_new_one_has_no_past():
    smaller = make_view(host("mx1.example.com.", *MEMBERS[1:])).config
    recorded = recorder((0, snapshot(DOWN)), (60, snapshot(config=smaller)), (7080, snapshot()))
    assert events(recorded) == [(EventKind.OUTAGE, 0, 60, "timeout at 192.0.2.1")]
    assert recorded.history().timeline(PLACES[0], 7200) == [NO_DATA] * 58 + [UP_MINUTE] * 2
    assert recorded.history().timeline(PLACES[1], 7200) == [UP_MINUTE] * 60


def test_nothing_is_claimed_for_the_time_between_two_runs():
    before = recorder((0, snapshot(UP, DOWN)), (10, snapshot()), (3010, snapshot(DOWN)))
    recorded = recorder()
    recorded.restore(before.history(), saved_at=3100)
    recorded.record(snapshot(), 3490)
    _, outage, gap = recorded.history().between(0, 3600)
    assert (outage.start, outage.end, outage.is_interrupted) == (3010, 3100, True)
    assert gap == Event(SERVER_STOPPED, 3100, 3490)
    down = Minute(has_data=True, kind=EventKind.OUTAGE)
    assert recorded.history().timeline(PLACES[0], 3600) == (
        [UP_MINUTE] * 50 + [down] * 2 + [NO_DATA] * 6 + [UP_MINUTE] * 2
    )


def test_a_minute_shows_its_most_serious_event():
    outage = Event(Subject(EventKind.OUTAGE, PLACES[0]), 3545, 3550)
    drain = Event(Subject(EventKind.DRAIN, PLACES[0]), 3500)
    timeline = History([outage, drain], {PLACES[0]: 0}).timeline(PLACES[0], 3600)
    assert [each.kind for each in timeline[-3:]] == [None, EventKind.DRAIN, EventKind.OUTAGE]


def test_a_reset_is_an_event_but_leaves_the_timeline_alone():
    recorded = recorder((0, snapshot(UP, UP)))
    place = next(iter(recorded.history().first_seen))
    before = recorded.history().timeline(place, 600)
    recorded.record_reset([place], "rebuilt", 300)
    [event] = recorded.history().events
    assert (event.subject.kind, event.start, event.end, event.reason) == (
        "reset",
        300,
        300,
        "rebuilt",
    )
    assert recorded.history().timeline(place, 600) == before


def test_a_clock_that_is_set_back_makes_no_negative_duration():
    recorded = recorder((5000, snapshot(DOWN)), (100, snapshot()))
    (event,) = recorded.history().events
    assert event.duration_seconds(100) == 0
    assert {each.kind for each in recorded.history().timeline(PLACES[0], 100)} == {None}


def test_old_events_are_hidden_but_survive_a_clock_that_runs_ahead():
    recorded = recorder((1, snapshot(DOWN, DOWN)), (10, snapshot(UP, DOWN)))
    step = 40 * 86400
    recorded.follow_clock(step, step + 20)
    recorded.record(snapshot(UP, UP, DOWN), step + 30)
    assert [each[1:3] for each in events(recorded, step + 30)] == [
        (step + 1, step + 30),
        (step + 30, None),
    ]
    recorded.follow_clock(-step, 40)
    assert [each[1:3] for each in events(recorded)] == [(1, 10), (1, 30), (30, None)]
    assert recorded.history().complete_since == 1


@pytest.mark.parametrize("limit", ["MAX_EVENTS", "MAX_EVENTS_PER_SUBJECT"])
def test_an_expired_event_makes_room_before_others_are_merged(monkeypatch, limit):
    monkeypatch.setattr(history_recorder, limit, 3)
    healths = (UP, DOWN) if limit == "MAX_EVENTS" else (DOWN,)
    recorded = recorder((0, snapshot(*healths)), (10, snapshot()))
    flap(recorded, 3, start=int(RETENTION_SECONDS) + 20)
    assert [(each.start > 0, each.occurrences) for each in recorded.history().events] == [
        (True, 1)
    ] * 3


@pytest.mark.parametrize(
    ("healthy_at", "expected"),
    [
        (65, [(EventKind.DRAIN, 0, 65)]),
        (90, [(EventKind.DRAIN, 0, 60), (EventKind.OUTAGE, 60, 90)]),
    ],
)
def test_the_return_from_a_planned_restart_is_no_outage(healthy_at, expected):
    drained = snapshot(DOWN, overrides={("node1", None): Override(Verdict.DOWN, 0)})
    recorded = recorder((0, drained), (60, snapshot(DOWN)), (healthy_at, snapshot()))
    assert [each[:3] for each in events(recorded)] == expected


def flap(recorded, times, start=100_000):
    down, up = snapshot(DOWN), snapshot()
    for now in range(start, start + 30 * times, 30):
        recorded.record(down, now)
        recorded.record(up, now + 10)


def test_a_flapping_node_displaces_nothing_and_keeps_its_totals():
    recorded = recorder((0, snapshot(DOWN, DOWN)), (600, snapshot()))
    flap(recorded, 1000)
    history = recorded.history().between(0, 200_000)
    assert len(history) == MAX_EVENTS_PER_SUBJECT + 1
    assert [(each.start, each.end) for each in history[:2]] == [(0, 600), (0, 600)]
    assert sum(each.occurrences for each in history[2:]) == 1000
    assert sum(each.duration_seconds(200_000) for each in history[2:]) == 10_000


def test_the_total_limit_shortens_the_longest_list(monkeypatch):
    monkeypatch.setattr(history_recorder, "MAX_EVENTS", 5)
    recorded = recorder((0, snapshot(UP, DOWN)), (600, snapshot()))
    flap(recorded, 20)
    assert [each.subject.place for each in recorded.history().events] == (
        [PLACES[1]] + [PLACES[0]] * 4
    )


def test_dropped_events_move_the_start_of_the_record(monkeypatch):
    monkeypatch.setattr(history_recorder, "MAX_EVENTS", 1)
    recorded = recorder((0, snapshot(DOWN)), (600, snapshot(UP, DOWN)), (700, snapshot()))
    assert events(recorded) == [(EventKind.OUTAGE, 600, 700, "timeout at 192.0.2.2")]
    assert recorded.history().complete_since == 600
