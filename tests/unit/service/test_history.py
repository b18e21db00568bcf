"""Tests that the history notices a step of the clock."""

from contextlib import AsyncExitStack
from types import SimpleNamespace

from support.worlds.views import cluster, make_view

from rrdns.health.history import Kind
from rrdns.service import history


async def test_a_step_of_the_clock_is_not_outage_time(monkeypatch):
    listeners = []

    def set_clocks(unix, monotonic):
        clocks = SimpleNamespace(time=lambda: unix, monotonic=lambda: monotonic)
        monkeypatch.setattr(history, "time", clocks)

    set_clocks(1000, 0)
    component = history.RecordedHistory(
        SimpleNamespace(listen=listeners.append), lambda: None, {}.get
    )
    await component.start(AsyncExitStack())
    (publish,) = listeners
    publish(None, cluster())
    set_clocks(1030 + 7200, 30)
    publish(None, make_view())
    events = component.recorder.history().events
    outages = [each for each in events if each.subject.kind is Kind.OUTAGE]
    assert {each.duration_seconds(9000) for each in outages} == {30}
