"""Tests when flap damping begins, how long it lasts, and when failures are forgotten."""

from dataclasses import replace

import pytest

from rrdns.health.damping import STEADY, Observation, observe
from rrdns.model.targets import ProbeSettings

DEFAULTS = ProbeSettings()
SEEN = {
    "+": Observation(is_down=False, has_failed=False, is_failing=False),
    "-": Observation(is_down=False, has_failed=True, is_failing=True),
    "D": Observation(is_down=True, has_failed=True, is_failing=True),
}


def history(events, settings=DEFAULTS):
    """Return the flap record after each event in a text such as ``0D 10+``.

    An event is a time in seconds, followed by ``+`` (passed), ``-`` (failed) or ``D`` (down).
    """
    flaps, records = STEADY, []
    for event in events.split():
        flaps = observe(flaps, SEEN[event[-1]], float(event[:-1]), settings)
        records.append(flaps)
    return records


@pytest.mark.parametrize(
    ("events", "held_until"),
    [
        ("0- 1D 20+", None),
        ("0D 20+ 40D 50+", 110),
        ("0D 20+ 40D 50+ 109+", 110),
        ("0D 20+ 40D 50+ 110+", None),
        # Any failed check restarts the damping period.
        ("0D 20+ 40D 50+ 100- 101+", 160),
        ("0D 20+ 621+ 622D 630+", None),
        ("0D 20+ 40D 341D 350+", None),
        ("0- 1+ 30- 31+ 60- 61+", 180),
        ("0- 1+ 40- 41+ 80- 81+", None),
        ("0- 1+ 30- 31D 40+", 160),
        # Intermittent failures double a first hold that is already running.
        ("0D 20+ 40D 50+ 60- 61+ 70- 71+ 80- 81+", 200),
    ],
)
def test_when_a_target_is_held_out(events, held_until):
    assert history(events)[-1].held_until == held_until


def test_each_hold_is_twice_as_long_up_to_eight_minutes():
    events, lengths, now = "0D 1+", [], 1
    for _ in range(6):
        events += f" {now + 1}D {now + 2}+"
        until = history(events)[-1].held_until
        lengths.append(until - now - 2)
        now = until
        events += f" {now}+"
    assert lengths == [60, 120, 240, 480, 480, 480]
    assert history(f"{events} {now + 601}+")[-1] == STEADY


def test_holds_follow_the_interval_and_fall():
    assert history("0D 1+ 2D 3+", replace(DEFAULTS, interval_seconds=1))[-1].held_until == 23
    assert history("0D 1+ 2D 3+", replace(DEFAULTS, interval_seconds=30))[-1].held_until == 63
    assert history("0- 1+ 2- 3+ 4- 5+", replace(DEFAULTS, fall=3))[-1].held_until is None


def test_three_falls_in_five_minutes_are_flapping_even_if_no_hold_begins():
    quick = replace(DEFAULTS, interval_seconds=0.1)
    records = history("0D 1+ 100D 101+ 200D 201+ 301+", quick)
    assert [each.is_flapping for each in records] == [False] * 4 + [True, True, False]
    assert all(each.held_until is None for each in records)
