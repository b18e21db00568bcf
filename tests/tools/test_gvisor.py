"""Tests that gVisor cannot run are skipped there, even in CI, and nowhere else."""

from types import SimpleNamespace

import pytest
from support.machines.gvisor import skip_in_gvisor


@pytest.mark.parametrize(
    ("version", "expected"),
    [
        ("#1 SMP Sun Jan 10 15:06:54 PST 2016", "gVisor may lack SCHED_IDLE"),
        ("#1 SMP PREEMPT_DYNAMIC Debian 6.1.99-1 (2024-07-15)", None),
    ],
    ids=["gVisor", "Linux"],
)
def test_only_gvisor_skips(monkeypatch, version, expected):
    monkeypatch.setenv("RRDNS_REQUIRE_PROGRAMS", "1")
    monkeypatch.setattr("os.uname", lambda: SimpleNamespace(version=version))
    reason = None
    try:
        skip_in_gvisor("SCHED_IDLE")
    except pytest.skip.Exception as skipped:
        reason = skipped.msg
    assert reason == expected
