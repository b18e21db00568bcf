"""Tests that an alert is notified once when it fires and once when it resolves."""

from collections.abc import Collection, Mapping
from dataclasses import replace

import pytest

from rrdns.features.alerts.lifecycle import (
    CALM_SECONDS,
    Alert,
    advance_alerts,
    groups_to_repeat,
    is_worth_keeping,
    renamed,
)
from rrdns.features.alerts.model import Key

NODE: Key = ("Down", frozenset({("node", "filter1")}))
OTHER: Key = ("Down", frozenset({("node", "filter2")}))
SLOW: Key = ("Forgotten", frozenset())


class Looks:
    """Simulates a rule evaluation every five seconds, and reports alerts that fire or resolve."""

    def __init__(self) -> None:
        self.alerts: Mapping[Key, Alert] = {}
        self.now = 1000.0

    def after(
        self, seconds: float, *holding: Key, unsure: Collection[Key] = ()
    ) -> list[tuple[float, str, set[Key]]]:
        sent = []
        for _ in range(int(seconds / 5)):
            self.now += 5
            change = advance_alerts(
                self.alerts,
                dict.fromkeys(holding, 1.0),
                unsure,
                lambda key: {"Down": 30.0, "Forgotten": 3600.0}[key[0]],
                5.0,
                self.now,
            )
            self.alerts = {
                **change.alerts,
                **{each.key: replace(each, group=str(self.now)) for each in change.begun},
            }
            for what, alerts in (("begun", change.begun), ("ended", change.ended)):
                if alerts:
                    sent.append((self.now, what, {each.key for each in alerts}))
        return sent


def test_an_alert_fires_and_resolves() -> None:
    looks = Looks()
    assert looks.after(60) == []
    assert looks.after(600, NODE) == [(1095.0, "begun", {NODE})]
    assert looks.alerts[NODE].began == 1065.0
    assert looks.after(600) == [(1660.0 + CALM_SECONDS, "ended", {NODE})]
    assert looks.alerts == {}


def test_a_brief_failure_does_not_fire() -> None:
    looks = Looks()
    for _ in range(20):
        assert looks.after(25, NODE) == []
        assert looks.after(30) == []


def test_short_outages_in_quick_succession_add_up() -> None:
    looks = Looks()
    for _ in range(2):
        assert looks.after(15, NODE) == []
        assert looks.after(10) == []
    assert looks.after(15, NODE) == [(1055.0, "begun", {NODE})]
    assert looks.alerts[NODE].began == 1005.0


def test_a_pending_alert_keeps_its_age_while_its_state_is_unknown() -> None:
    looks = Looks()
    looks.after(25, NODE)
    # An alert in an unknown state does not delay other alerts, because its condition may have
    # cleared.
    assert looks.after(50, OTHER, unsure=[NODE]) == [(1060.0, "begun", {OTHER})]
    assert looks.after(10, NODE, OTHER) == [(1085.0, "begun", {NODE})]
    # After a long time in an unknown state, a pending alert's delay starts again from zero.
    looks = Looks()
    looks.after(25, NODE)
    assert looks.after(CALM_SECONDS, unsure=[NODE]) == []
    assert looks.after(25, NODE) == []


def test_a_flapping_node_fires_once() -> None:
    looks = Looks()
    assert len(looks.after(40, NODE)) == 1
    for _ in range(50):
        assert looks.after(CALM_SECONDS - 5) == []
        assert looks.after(40, NODE) == []
    assert [what for _, what, _ in looks.after(100)] == ["ended"]


def test_simultaneous_alerts_are_grouped() -> None:
    looks = Looks()
    looks.after(10, NODE)
    assert looks.after(60, NODE, OTHER) == [(1045.0, "begun", {NODE, OTHER})]
    looks.after(10, OTHER)
    assert [keys for _, _, keys in looks.after(100)] == [{NODE, OTHER}]


def test_grouping_never_fires_an_alert_early() -> None:
    looks = Looks()
    looks.after(10, NODE)
    assert looks.after(25, NODE, OTHER) == []
    assert looks.after(60, NODE) == [(1040.0, "begun", {NODE})]
    looks.after(60, NODE, OTHER)
    looks.after(10, OTHER)
    assert looks.after(50) == []
    # An alert whose condition returns does not resolve, even when another alert of its group does.
    assert [keys for _, _, keys in looks.after(30, OTHER)] == [{NODE}]


def test_the_wait_for_grouping_is_bounded() -> None:
    looks, keys = Looks(), [("Down", frozenset({("node", str(each))})) for each in range(9)]
    sent = [one for number in range(9) for one in looks.after(5, *keys[: number + 1])]
    assert sent == [(1045.0, "begun", set(keys[:3]))]


def test_an_hour_is_an_hour() -> None:
    looks = Looks()
    assert looks.after(3600, SLOW) == []
    assert looks.after(5, SLOW) == [(4605.0, "begun", {SLOW})]


def test_an_alert_in_an_unknown_state_does_not_resolve() -> None:
    looks = Looks()
    looks.after(60, NODE)
    assert looks.after(3600, unsure=[NODE]) == []
    assert len(looks.after(100)) == 1


def test_a_crash_loses_little_of_a_pending_alerts_age() -> None:
    looks, kept, writes = Looks(), dict[Key, Alert](), 0
    for _ in range(700):
        looks.after(5, SLOW)
        if is_worth_keeping(looks.alerts, kept):
            kept, writes = dict(looks.alerts), writes + 1
        age = looks.alerts[SLOW].held_seconds
        assert not age or kept[SLOW].held_seconds >= 0.8 * age
    assert writes < 30
    # A pending alert that has cleared must be saved, so that a restart does not bring it back.
    looks.after(CALM_SECONDS)
    assert is_worth_keeping(looks.alerts, kept)
    assert not is_worth_keeping(looks.alerts, {})
    # The time for which a firing alert has been clear is also saved when it changes enough.
    sent_alert = replace(kept[SLOW], group="1", away_seconds=30.0)
    assert is_worth_keeping({SLOW: sent_alert}, {SLOW: replace(sent_alert, away_seconds=20.0)})
    assert not is_worth_keeping({SLOW: sent_alert}, {SLOW: replace(sent_alert, away_seconds=25.0)})
    assert is_worth_keeping({SLOW: replace(sent_alert, away_seconds=0.0)}, {SLOW: sent_alert})


def test_alerts_move_to_a_new_name_of_the_server() -> None:
    old, new = (("Rule", frozenset({("instance", name), ("node", "a")})) for name in ("old", "new"))
    alerts = {old: Alert(old, 1.0, 5.0, group="1", sent_as="old")}
    assert renamed(alerts, "new") == {new: Alert(new, 1.0, 5.0, group="1", sent_as="old")}


@pytest.mark.parametrize(
    ("repeat_seconds", "now", "groups"),
    [(60, 1059, set()), (60, 1060, {"sent"}), (60, 900, {"sent"}), (None, 9000, set())],
)
def test_only_a_sent_alert_is_repeated(repeat_seconds, now, groups) -> None:
    pending = Alert(("Down", frozenset()), 1.0, 0.0)
    sent = Alert(("Down", frozenset()), 1.0, 0.0, group="sent", sent_at=1000)
    assert groups_to_repeat([pending, sent], repeat_seconds, now) == groups
