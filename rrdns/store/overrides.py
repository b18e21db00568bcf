"""Persists overrides: the file is written before an override is confirmed, and read at startup."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from rrdns.model.targets import Override, Verdict
from rrdns.selection.overrides import NodeRole
from rrdns.selection.select import Overrides
from rrdns.store.guard import guard
from rrdns.store.json_files import read_json, write_json

# A Unix time in the year 5138. Larger values are rejected because datetime ends at the year 9999.
_MAX_TIME = 1e11
_KEYS = {"node", "role", "state", "since", "until", "reason"}


class OverrideFile:
    """The file overrides.json of a state directory; times are unix seconds."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / "overrides.json"

    def save(self, overrides: Overrides) -> None:
        """Replace the file atomically; on return it is on the disk.

        Raises OSError.
        """
        entries = [
            {
                "node": node,
                "role": role,
                "state": str(override.state),
                "since": override.since,
                "until": override.until,
                "reason": override.reason,
            }
            for (node, role), override in overrides.items()
        ]
        write_json(self.path, {"overrides": entries})

    def load(self) -> dict[NodeRole, Override]:
        """Return the overrides in the file, including expired ones.

        If the file is unreadable, no overrides are returned, and `save` raises until a later load
        succeeds.
        """
        overrides = guard(self.path).load(
            lambda: read_json(self.path, _overrides),
            at_stake="the overrides (meanwhile, drained nodes may be back in rotation)",
            log_event="event=overrides_unreadable",
        )
        return overrides or {}


def _overrides(document: Mapping[str, Any]) -> dict[NodeRole, Override]:
    if set(document) != {"overrides"}:
        raise ValueError("the file does not contain overrides")
    return dict(map(_entry, document["overrides"]))


def _entry(entry: Mapping[str, Any]) -> tuple[NodeRole, Override]:
    if set(entry) != _KEYS:
        raise ValueError(f"an override must have exactly the keys {', '.join(sorted(_KEYS))}")
    role, until = entry["role"], entry["until"]
    state = Verdict(entry["state"])
    if state is Verdict.UNKNOWN:
        raise ValueError("an override must be up or down")
    place = _text(entry["node"]), None if role is None else _text(role)
    until = None if until is None else _time(until)
    return place, Override(state, _time(entry["since"]), until, _text(entry["reason"]))


def _text(value: Any) -> str:
    if not isinstance(value, str):
        raise TypeError(f"{value!r} is not a string")
    return value


def _time(value: Any) -> float:
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise TypeError(f"{value!r} is not a time")
    # The range check also rejects NaN, for which every comparison is false.
    if not 0 <= value < _MAX_TIME:
        raise ValueError(f"{value!r} is not a valid time for an override")
    return float(value)
