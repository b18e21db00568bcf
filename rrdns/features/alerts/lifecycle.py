"""Decides when alerts fire and resolve, so that each change is notified once.

A condition must hold for some time before its alert fires, and be clear for some time before it
resolves. Durations accumulate only while the server is evaluating, so neither a clock change nor
downtime fires or resolves an alert. These are pure functions over frozen values.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

from rrdns.features.alerts.model import Key, with_instance

# An alert resolves only after its condition has been clear for this long.
CALM_SECONDS: Final = 60.0
# An alert that is ready to fire waits up to this long for others that are almost ready, so that
# they share one notification.
TOGETHER_SECONDS: Final = 10.0
_KEPT_PART: Final = 0.8


@dataclass(frozen=True, slots=True)
class Alert:
    """A pending or firing alert.

    - `began`: when the condition first held, in Unix seconds.
    - `held_seconds`: how long the condition has held.
    - `away_seconds`: how long the condition has been clear.
    - `group`: the ID of the notification group in which the alert fired; None while it is pending.
    - `sent_as`: the server's name in that notification; empty while the alert is pending.
    - `sent_at`: when the firing alert was last sent, in Unix seconds.
    - `is_taken_over`: whether this server sent it because another cluster member's channels failed.
    """

    key: Key
    value: float
    began: float
    held_seconds: float = 0.0
    away_seconds: float = 0.0
    group: str | None = None
    sent_as: str = ""
    sent_at: float = 0.0
    is_taken_over: bool = False


class Change(NamedTuple):
    """The alerts after an evaluation, and those that have just fired or resolved."""

    alerts: Mapping[Key, Alert]
    begun: tuple[Alert, ...]
    ended: tuple[Alert, ...]


def advance_alerts(
    before: Mapping[Key, Alert],
    holding: Mapping[Key, float],
    unsure: Collection[Key],
    after_seconds: Callable[[Key], float],
    passed_seconds: float,
    unix_now: float,
) -> Change:
    """Advance the alerts by one evaluation.

    - `holding`: the conditions that currently hold, with their values.
    - `unsure`: the alerts whose condition may still hold. They do not resolve, and a pending one
      keeps its age for up to CALM_SECONDS.
    - `after_seconds`: returns an alert's delay: how long its condition must hold before it fires.
    - `passed_seconds`: the time since the last evaluation.

    A pending alert keeps its age across a gap that is shorter than both its delay and CALM_SECONDS.
    So short outages in quick succession add up.
    """
    alerts: dict[Key, Alert] = {}
    for key, value in holding.items():
        old = before.get(key)
        if old is None:
            alerts[key] = Alert(key, value, unix_now)
        else:
            held = old.held_seconds + passed_seconds
            alerts[key] = replace(old, value=value, held_seconds=held, away_seconds=0.0)
    for key, old in before.items():
        if key in holding:
            continue
        away = old.away_seconds + passed_seconds
        if old.group is not None:
            alerts[key] = replace(old, away_seconds=old.away_seconds if key in unsure else away)
        elif away < CALM_SECONDS and (key in unsure or away < after_seconds(key)):
            alerts[key] = replace(old, away_seconds=away)
    waiting = {
        key: after_seconds(key) - each.held_seconds
        for key, each in alerts.items()
        if each.group is None and key in holding
    }
    leaving = {
        key: CALM_SECONDS - each.away_seconds
        for key, each in alerts.items()
        if each.group is not None and each.away_seconds
    }
    begun = tuple(alerts[key] for key in _due(waiting))
    ended = tuple(alerts.pop(key) for key in _due(leaving))
    return Change(alerts, begun, ended)


def groups_to_repeat(
    alerts: Iterable[Alert], repeat_seconds: float | None, unix_now: float
) -> set[str]:
    """Return the notification groups in which one of these alerts is due for a reminder."""
    if repeat_seconds is None:
        return set()
    # A clock that is set back must not hold up the reminders.
    due = (each for each in alerts if abs(unix_now - each.sent_at) >= repeat_seconds)
    return {each.group for each in due if each.group is not None}


def renamed(alerts: Mapping[Key, Alert], instance: str) -> dict[Key, Alert]:
    """Relabel the alerts with the server's current name, which changes with a new container."""
    moved = (replace(each, key=with_instance(key, instance)) for key, each in alerts.items())
    return {each.key: each for each in moved}


def is_worth_keeping(now: Mapping[Key, Alert], kept: Mapping[Key, Alert]) -> bool:
    """Return whether the alerts' timers differ enough from the saved ones to be saved again.

    `kept` is the saved state. A crash may lose up to a fifth of an alert's accumulated time, so
    that an alert with a delay of one day does not cause writes all day long.
    """
    if any(each.group is None and key not in now for key, each in kept.items()):
        return True
    counted = {key: _counted_seconds(each) for key, each in kept.items()}
    return any(
        not _KEPT_PART * _counted_seconds(each) <= counted.get(key, 0.0) <= _counted_seconds(each)
        for key, each in now.items()
    )


def _counted_seconds(alert: Alert) -> float:
    """Return how long a pending alert's condition has held, or a firing alert's has been clear."""
    return alert.held_seconds if alert.group is None else alert.away_seconds


def _due(left_seconds: Mapping[Key, float]) -> list[Key]:
    """Return the alerts that are due, or none while another one is almost due.

    Alerts are grouped by delaying the early ones, never by sending one early: its condition might
    still clear.
    """
    first = min(left_seconds.values(), default=1.0)
    if first > 0 or any(0 < left <= TOGETHER_SECONDS + first for left in left_seconds.values()):
        return []
    return [key for key, left in left_seconds.items() if left <= 0]
