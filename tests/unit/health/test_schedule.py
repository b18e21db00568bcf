"""Tests the schedule that decides when each target is checked, and in which order."""

import random

import pytest

from rrdns.health.schedule import ProbeSchedule
from rrdns.model.targets import Check, TargetKey


def key(number: int) -> TargetKey:
    return TargetKey(f"192.0.2.{number}", 25, Check.EHLO)


def taken(agenda: ProbeSchedule[TargetKey], now: float) -> list[int]:
    """Take all due targets from the schedule, and return their numbers in order."""
    found = []
    while (due := agenda.take(now)) is not None:
        found.append(int(due[0].address.rpartition(".")[2]))
    return found


def test_targets_are_taken_in_time_order() -> None:
    agenda: ProbeSchedule[TargetKey] = ProbeSchedule()
    numbers = list(range(100))
    random.Random(1).shuffle(numbers)
    for number in numbers:
        agenda.plan(key(number), number / 10)
    assert agenda.next_at() == 0
    assert agenda.take(0.05) == (key(0), 0)
    assert agenda.take(0.05) is None
    assert agenda.next_at() == 0.1
    assert taken(agenda, 5.0) == list(range(1, 51))
    assert taken(agenda, 50.0) == list(range(51, 100))
    assert agenda.next_at() is None
    assert agenda.take(1000) is None


def test_urgent_targets_go_first_among_due_ones() -> None:
    agenda: ProbeSchedule[TargetKey] = ProbeSchedule()
    for number in range(10):
        agenda.plan(key(number), number, urgent=number in (3, 5, 9))
    assert agenda.take(6) == (key(3), 3)
    assert agenda.behind_seconds(6) == 6
    # A target that becomes due later is sorted in among the targets that are already waiting.
    agenda.plan(key(3), 5.5, urgent=True)
    assert taken(agenda, 8) == [5, 3, 0, 1, 2, 4, 6, 7, 8]
    assert taken(agenda, 9) == [9]


def test_a_target_has_one_plan() -> None:
    agenda: ProbeSchedule[TargetKey] = ProbeSchedule()
    agenda.plan(key(1), 1)
    agenda.plan(key(1), 3)
    agenda.plan(key(2), 2)
    assert agenda.next_at() == 2
    assert taken(agenda, 2) == [2]
    assert taken(agenda, 3) == [1]
    agenda.plan(key(1), 4)
    agenda.plan(key(2), 4)
    agenda.plan(key(3), 4)
    # Targets that are already due can still be cancelled or postponed.
    assert agenda.take(5) == (key(1), 4)
    agenda.forget(key(2))
    agenda.plan(key(3), 7)
    agenda.forget(key(9))
    assert agenda.take(6) is None
    assert taken(agenda, 7) == [3]
    agenda.plan(key(1), 8)
    agenda.forget(key(1))
    assert agenda.next_at() is None


def test_waiting_in_line() -> None:
    agenda: ProbeSchedule[TargetKey] = ProbeSchedule()
    assert agenda.behind_seconds(5) == 0
    agenda.plan(key(1), 3)
    agenda.plan(key(2), 4)
    assert agenda.behind_seconds(2) == 0
    assert agenda.behind_seconds(5) == 2
    assert [agenda.waiting_seconds(key(number), 5) for number in (1, 2, 3)] == [2, 1, 0]
    assert agenda.waiting_seconds(key(1), 2) == 0
    assert agenda.take(5) == (key(1), 3)
    assert agenda.behind_seconds(6) == 2


def test_a_start_is_placed_where_others_are() -> None:
    agenda: ProbeSchedule[TargetKey] = ProbeSchedule()
    # While no probes are scheduled, the time slot is chosen at random.
    assert [agenda.place(1.02, 1.41, random_sample) for random_sample in (0.0, 0.5, 0.99)] == [
        1.1,
        1.2,
        1.3,
    ]
    for number, at in enumerate((1.1, 1.2, 1.25, 1.3)):
        agenda.plan(key(number), at)
    assert {agenda.place(1.02, 1.41, random_sample / 10) for random_sample in range(10)} == {1.2}
    taken(agenda, 1.26)
    assert agenda.place(1.02, 1.41, 0.0) == 1.3


def test_short_intervals_start_together_between_the_routine_probes() -> None:
    agenda: ProbeSchedule[TargetKey] = ProbeSchedule()
    agenda.plan(key(1), 1.1)
    assert {agenda.place(1.04, 1.11, random_sample / 10) for random_sample in range(10)} == {1.05}
    assert agenda.place(1.09, 1.16, 0.0) == 1.15
    # If no time between two batches lies in the window, a random time in the window is used.
    assert agenda.place(1.06, 1.11, 0.2) == pytest.approx(1.07)
    for number in range(32):
        agenda.plan(key(number), 1.05)
    assert agenda.place(1.04, 1.09, 0.8) == pytest.approx(1.08)


def test_many_starts_are_spread() -> None:
    agenda: ProbeSchedule[TargetKey] = ProbeSchedule()
    for number in range(128):
        agenda.plan(key(number), agenda.place(1.0, 1.2, (number + 0.5) / 128))
    times = sorted(agenda.take(2.0)[1] for _ in range(128))  # type: ignore[index]
    assert (times[0], times.count(1.0), times.count(1.1)) == (1.0, 32, 32)
    assert 1.19 < times[-1] < 1.2
    assert len(set(times)) > 30


def test_repeated_rescheduling_takes_no_memory() -> None:
    agenda: ProbeSchedule[TargetKey] = ProbeSchedule()
    agenda.plan(key(1), 1e6)
    for second in range(5000):
        agenda.plan(key(2), 1e5 + second)
    assert len(agenda._ahead) < 500
    assert taken(agenda, 2e6) == [2, 1]
