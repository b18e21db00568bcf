"""Saves alert state and queued notifications, so that a restart repeats and loses nothing."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from rrdns.features.alerts.lifecycle import Alert
from rrdns.features.alerts.model import Key
from rrdns.store.json_files import restored, write_json


class SavedAlerts(NamedTuple):
    """The saved alerts, and the undelivered notifications by channel name."""

    alerts: Mapping[Key, Alert]
    waiting: Mapping[str, Sequence[dict[str, Any]]]


NOTHING = SavedAlerts({}, {})


class AlertFile:
    """The file alerts.json of a state directory."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / "alerts.json"

    def save(self, kept: SavedAlerts) -> None:
        """Write the alert state and the queued notifications to the file. Raises OSError."""
        alerts = [
            {
                "rule": rule,
                "labels": dict(labels),
                "value": each.value,
                "began": each.began,
                "held_seconds": each.held_seconds,
                "away_seconds": each.away_seconds,
                "told": each.group,
                "told_as": each.sent_as,
                "sent_at": each.sent_at,
                "taken_over": each.is_taken_over,
            }
            for (rule, labels), each in kept.alerts.items()
        ]
        write_json(self.path, {"alerts": alerts, "waiting": dict(kept.waiting)})

    def load(self) -> SavedAlerts:
        """Return the saved state, or an empty one if the file is missing or damaged."""

        def make(document: Mapping[str, Any]) -> SavedAlerts:
            alerts = [_restored(entry) for entry in document["alerts"]]
            waiting = {str(hook): list(messages) for hook, messages in document["waiting"].items()}
            return SavedAlerts({each.key: each for each in alerts}, waiting)

        return restored(self.path, make) or NOTHING


def _restored(entry: Mapping[str, Any]) -> Alert:
    labels = frozenset((str(name), str(value)) for name, value in entry["labels"].items())
    group = entry["told"]
    return Alert(
        (str(entry["rule"]), labels),
        float(entry["value"]),
        float(entry["began"]),
        float(entry["held_seconds"]),
        # Files from older releases have no `away_seconds`.
        float(entry.get("away_seconds", 0.0)),
        group=None if group is None else str(group),
        # Files from older releases have no `sent_as`: take the server's name from the label
        # `instance`.
        sent_as=str(entry.get("told_as", dict(labels).get("instance", ""))),
        sent_at=float(entry.get("sent_at", entry["began"])),
        is_taken_over=entry.get("taken_over") is True,
    )
