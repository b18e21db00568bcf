"""Tests that rejected NOTIFY messages are logged once per cause, with a rate limit."""

import pytest
from support.waiting import until

from rrdns.features.primaries import notify_log as primarynotices
from rrdns.features.primaries.notify_log import RejectedNotifyLog
from rrdns.model.names import from_text

SHOP = from_text("shop.test")


def test_logging_is_rate_limited_per_client(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    now = 1000.0
    monkeypatch.setattr(primarynotices.time, "monotonic", lambda: now)
    ignored = RejectedNotifyLog(lambda _: True)
    for _ in range(3):
        ignored.log(SHOP, "192.0.2.7", "another address")
    ignored.log(SHOP, "192.0.2.7", "another key")
    assert caplog.messages == [
        "event=notify_ignored zone=shop.test. client=192.0.2.7: another address",
        "event=notify_ignored zone=shop.test. client=192.0.2.7: another key",
    ]
    for number in range(200):
        ignored.log(SHOP, f"2001:db8::{number}", "another address")
    assert len(caplog.messages) == 100
    now += 600.0
    ignored.log(SHOP, "192.0.2.7", "another address")
    assert len(caplog.messages) == 101


async def test_a_new_zone_is_reported_if_no_catalog_lists_it_soon(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(primarynotices, "_CATALOG_SECONDS", 0)
    given = {SHOP}
    ignored = RejectedNotifyLog(given.__contains__)
    ignored.hear(SHOP, "192.0.2.7", "another address")
    assert len(caplog.messages) == 1
    names = [from_text(f"new{number}.test") for number in range(101)]
    for name in (*names, *names):
        ignored.hear(name, "192.0.2.53", "no primary gives it")
    assert len(caplog.messages) == 1
    given.update(names[1:])
    await until(lambda: len(caplog.messages) > 1, "the one that is not given")
    assert caplog.messages[1:] == [
        "event=notify_ignored zone=new0.test. client=192.0.2.53: no primary gives it"
    ]
