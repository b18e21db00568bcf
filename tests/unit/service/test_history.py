"""Tests what the history records at a step of the clock, and during the start."""

from contextlib import AsyncExitStack
from types import SimpleNamespace

from support.worlds.views import cluster, make_view

from rrdns.health.history import EventKind
from rrdns.service import history


async def test_a_step_of_the_clock_is_not_outage_time(monkeypatch):
    listeners = []

    def set_clocks(unix, monotonic):
        clocks = SimpleNamespace(time=lambda: unix, monotonic=lambda: monotonic)
        monkeypatch.setattr(history, "time", clocks)

    set_clocks(1000, 0)
    component = history.RecordedHistory(
        SimpleNamespace(listen=listeners.append, has_begun=True), lambda: None, {}.get
    )
    await component.start(AsyncExitStack())
    (publish,) = listeners
    publish(None, cluster())
    set_clocks(1030 + 7200, 30)
    publish(None, make_view())
    events = component.recorder.history().events
    outages = [each for each in events if each.subject.kind is EventKind.OUTAGE]
    assert {each.duration_seconds(9000) for each in outages} == {30}


async def test_a_table_that_is_not_served_yet_leaves_the_saved_history_alone():
    listeners = []
    publisher = SimpleNamespace(listen=listeners.append, has_begun=False)
    component = history.RecordedHistory(publisher, lambda: None, {}.get)
    await component.start(AsyncExitStack())
    saved = component.recorder.history()
    component.recorder.restore(saved, 1000)
    (publish,) = listeners
    publish(None, cluster())
    assert component._state_to_save() == (saved, 1000)
    publisher.has_begun = True
    publish(None, cluster())
    assert EventKind.OUTAGE in {each.subject.kind for each in component.recorder.history().events}
