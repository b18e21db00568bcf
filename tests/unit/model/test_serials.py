"""SOA serials wrap around (RFC 1982), and the next serial served is always newer."""

import pytest

from rrdns.model.serials import (
    at_time,
    at_time_after,
    following,
    is_newer,
    lower_bound_above,
    newest,
)

_HALF, _END = 1 << 31, (1 << 32) - 1


@pytest.mark.parametrize(
    ("one", "other", "newer"),
    [(2, 1, True), (1, 2, False), (1, 1, False), (0, _END, True), (_END, 0, False),
     (_HALF, 0, False), (_HALF - 1, 0, True), (5, _END - 5, True)],
)  # fmt: skip
def test_which_serial_is_newer(one: int, other: int, newer: bool) -> None:
    assert is_newer(one, other) is newer


@pytest.mark.parametrize(
    ("last", "wanted", "served"),
    [(10, 20, 20), (10, 10, 11), (10, 9, 11), (_END, 5, 5), (_END, _END, 1), (_END - 1, 0, _END),
     (_END, 0, 1), (0, _HALF, 1)],
)  # fmt: skip
def test_the_serial_after_another_is_newer_and_never_zero(
    last: int, wanted: int, served: int
) -> None:
    assert following(last, wanted) == served
    assert is_newer(served, last)


NOW, DATED = 1_798_000_000, 2026122301


def test_a_serial_is_the_time_unless_a_higher_one_was_issued() -> None:
    assert at_time(NOW, 0) == at_time(NOW, 7) == NOW
    assert is_newer(at_time(NOW, DATED), DATED)
    assert at_time(NOW + 60, DATED) == at_time(NOW, DATED) + 60
    assert at_time(NOW, _END) == (_END + NOW - 1_735_689_600) % (1 << 32)


def test_only_a_serial_far_ahead_raises_the_minimum() -> None:
    assert lower_bound_above(NOW + 3600, 0, NOW) == 0
    assert lower_bound_above(DATED + 5, DATED, NOW) == DATED
    # Servers whose last serials differ slightly arrive at the same lower bound.
    minimum = lower_bound_above(DATED, 0, NOW)
    assert minimum == lower_bound_above(DATED + 100, 0, NOW) > DATED


def test_a_serial_that_is_ahead_stays_ahead_by_the_same() -> None:
    assert at_time_after(7, NOW) == at_time_after(NOW - 60, NOW) == NOW
    assert at_time_after(NOW + 60, NOW) == NOW + 61
    first = last = at_time_after(DATED, NOW)
    # Servers whose last serials differ slightly arrive at the same next serial.
    assert first == at_time_after(DATED + 100, NOW) > DATED
    for second in range(1, 1000):
        for _ in range(2):
            before, last = last, at_time_after(last, NOW + second)
            assert is_newer(last, before)
    assert last - first < 2 * 1000
    assert at_time_after(_END, NOW) == NOW
    assert is_newer(at_time_after(3, _END - 5), 3)


def test_the_newest_of_some_serials() -> None:
    assert newest([]) is None
    assert newest([5, 9, 7]) == 9
    assert newest([_END, 3]) == 3
