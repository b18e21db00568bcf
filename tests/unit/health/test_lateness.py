"""Tests the detection of event loop stalls, and which probe results a stall invalidates."""

import pytest

from rrdns.health.lateness import StallDetector, excuses
from rrdns.model.targets import ProbeResult, Reason


def test_a_steady_pulse_is_never_late() -> None:
    pulse = StallDetector(10.0)
    for beat in range(1, 100):
        now = 10.0 + beat * 0.05
        assert not pulse.is_late(now)
        assert pulse.beat(now + 0.2 * (beat % 2)) == 0
    assert pulse.due == now + 0.25


def test_a_stall_is_late_before_its_beat_at_it_and_a_moment_after() -> None:
    pulse = StallDetector(10.0)
    assert not pulse.is_late(10.29)
    assert pulse.is_late(10.31)
    late = pulse.beat(15.05)
    assert 4.99 < late < 5.01
    assert pulse.is_late(15.05)
    assert pulse.beat(15.1) == 0
    assert pulse.is_late(15.29)
    assert pulse.beat(15.15) == 0
    assert pulse.beat(15.3) == 0
    assert not pulse.is_late(15.31)


@pytest.mark.parametrize(
    ("result", "excused"),
    [
        (ProbeResult(Reason.TIMEOUT, "connect"), True),
        (ProbeResult(Reason.PROTOCOL, "ehlo"), True),
        (ProbeResult(Reason.TLS, "tls"), True),
        (ProbeResult(Reason.UNREACHABLE, "connect"), False),
        (ProbeResult(Reason.UNREACHABLE, "ehlo"), True),
        (ProbeResult(Reason.BUSY, "banner", 421), False),
        (ProbeResult(Reason.BUSY, "ehlo", 421), True),
        (ProbeResult(Reason.BUSY, "ehlo", 451), False),
        (ProbeResult(Reason.REJECTED, "ehlo", 550), False),
    ],
)
def test_only_timing_dependent_failures_are_discarded(result: ProbeResult, excused: bool) -> None:
    assert excuses(result) is excused
