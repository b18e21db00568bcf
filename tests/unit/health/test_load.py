"""Tests which 421 replies count as overload."""

import pytest

from rrdns.health.load import IDLE, observe
from rrdns.model.targets import ProbeResult, Reason


@pytest.mark.parametrize(
    ("text", "is_full"),
    [
        ("4.7.0 mx.example.com Error: too many connections from 198.51.100.53", True),
        ("mx.example.com Service unavailable - try again later", False),
    ],
)
def test_the_421_of_a_dead_milter_is_no_overload(text, is_full):
    load = observe(IDLE, ProbeResult(Reason.BUSY, "banner", 421, text), 10.0, was_up=True)
    assert load.is_full(11.0) is is_full
