"""Which alerts begin and which end, so that each is told once.

Pure functions over frozen values. A condition has to hold for some time before anybody is told, and
to be away for some time before that is told. Ages are counted while the server looks: no clock that
is set, and no time in which the server was down, begins or ends an alert.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

from rrdns.features.alerts.model import Key

# An alert that comes back within this time has not ended.
CALM_SECONDS: Final = 60.0
# One that is due waits so long for others that are due soon, to be told with them.
TOGETHER_SECONDS: Final = 10.0
_KEPT_PART: Final = 0.8


@dataclass(frozen=True, slots=True)
class Alert:
    """A condition that holds, or did a moment ago.

    `began` is unix seconds. `held_seconds` is how long it has held, `away_seconds` for how long it
    has not. `told` is the name of the message that told of it, None before.
    """

    key: Key
    value: float
    began: float
    held_seconds: float = 0.0
    away_seconds: float = 0.0
    told: str | None = None


class Change(NamedTuple):
    """The alerts after a look, and those of which somebody has to be told."""

    alerts: Mapping[Key, Alert]
    begun: tuple[Alert, ...]
    ended: tuple[Alert, ...]


def look(
    before: Mapping[Key, Alert],
    found: Mapping[Key, float],
    unsure: Collection[Key],
    after_seconds: Callable[[Key], float],
    passed_seconds: float,
    unix_now: float,
) -> Change:
    """Return what a look changes: `found` has the conditions that hold now, with their values.

    `after_seconds` is how long a condition has to hold. A pending alert keeps its age over a gap
    shorter than that (and than CALM_SECONDS), so short outages in quick succession add up.
    Alerts in `unsure` may still hold: they do not end, and a pending one keeps its age for
    CALM_SECONDS.
    `passed_seconds` is the time since the last look.
    """
    alerts: dict[Key, Alert] = {}
    for key, value in found.items():
        old = before.get(key)
        if old is None:
            alerts[key] = Alert(key, value, unix_now)
        else:
            held = old.held_seconds + passed_seconds
            alerts[key] = replace(old, value=value, held_seconds=held, away_seconds=0.0)
    for key, old in before.items():
        if key in found:
            continue
        away = old.away_seconds + passed_seconds
        if old.told is not None:
            alerts[key] = replace(old, away_seconds=old.away_seconds if key in unsure else away)
        elif away < CALM_SECONDS and (key in unsure or away < after_seconds(key)):
            alerts[key] = replace(old, away_seconds=away)
    waiting = {
        key: after_seconds(key) - each.held_seconds
        for key, each in alerts.items()
        if each.told is None and key in found
    }
    leaving = {
        key: CALM_SECONDS - each.away_seconds
        for key, each in alerts.items()
        if each.told is not None and each.away_seconds
    }
    begun = tuple(alerts[key] for key in _due(waiting))
    ended = tuple(alerts.pop(key) for key in _due(leaving))
    return Change(alerts, begun, ended)


def is_worth_keeping(now: Mapping[Key, Alert], kept: Mapping[Key, Alert]) -> bool:
    """Return whether a server that is killed would forget too much of what it has counted.

    `kept` is what it finds at its next start. It may lose a fifth of a time: so an alert that needs
    a day is not written all day long.
    """
    if any(each.told is None and key not in now for key, each in kept.items()):
        return True
    counted = {key: _counted_seconds(each) for key, each in kept.items()}
    return any(
        not _KEPT_PART * _counted_seconds(each) <= counted.get(key, 0.0) <= _counted_seconds(each)
        for key, each in now.items()
    )


def _counted_seconds(alert: Alert) -> float:
    """Return the time that decides when somebody is told next."""
    return alert.held_seconds if alert.told is None else alert.away_seconds


def _due(left_seconds: Mapping[Key, float]) -> list[Key]:
    """Return those whose time has come; none while one is worth to be waited for.

    None is told before its time, because it may go away until then.
    """
    first = min(left_seconds.values(), default=1.0)
    if first > 0 or any(0 < left <= TOGETHER_SECONDS + first for left in left_seconds.values()):
        return []
    return [key for key, left in left_seconds.items() if left <= 0]
