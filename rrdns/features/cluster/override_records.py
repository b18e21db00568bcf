"""The records by which cluster members share overrides, and how conflicts are resolved.

There is one record per place (a node, or one role of a node), stored as JSON. It holds the
override's age and remaining time instead of absolute times, because clocks differ between machines.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from rrdns.model.targets import Override, Verdict
from rrdns.selection.overrides import Place, place_text
from rrdns.selection.select import Overrides

MAX_BYTES = 4096
_MAX_REASON_LENGTH = 1000


@dataclass(frozen=True, slots=True)
class Record:
    """The latest override for a node or role; `state` is None for ``auto``.

    - `stamp`: when the override was set, in Unix seconds on the clock of `member`.
    - `member`: the server on which it was set. `stamp` and `member` together identify the override.
    - `age_seconds`: its age when the record was written.
    - `left_seconds`: its remaining time when the record was written, or None if it never expires.
    """

    state: Verdict | None
    stamp: float
    member: str
    reason: str = ""
    age_seconds: float = 0.0
    left_seconds: float | None = None

    def is_same(self, other: "Record | None") -> bool:
        """Return whether two records describe the same override, ignoring age and time left."""
        return other is not None and (self.stamp, self.member, self.state) == (
            other.stamp,
            other.member,
            other.state,
        )

    def override(self, unix_now: float) -> Override | None:
        """Convert the record to an override with local times; None if lifted or expired."""
        if self.state is None or (self.left_seconds is not None and self.left_seconds <= 0):
            return None
        until = None if self.left_seconds is None else unix_now + self.left_seconds
        return Override(self.state, unix_now - self.age_seconds, until, self.reason)


Records = Mapping[Place, Record]


def record(override: Override | None, member: str, unix_now: float) -> Record:
    """Return the record for a newly set override; None gives an ``auto`` record."""
    if override is None:
        return Record(None, unix_now, member)
    left = None if override.until is None else override.until - unix_now
    return Record(
        override.state,
        unix_now,
        member,
        override.reason,
        max(unix_now - override.since, 0.0),
        left,
    )


def refreshed(record: Record, since: float, left_seconds: float | None, unix_now: float) -> Record:
    """Return a copy of the record with its age and remaining time brought up to date."""
    return replace(record, age_seconds=max(unix_now - since, 0.0), left_seconds=left_seconds)


class Reconciliation(NamedTuple):
    """The result of reconciling with etcd: records to apply locally and records to write."""

    follow: dict[Place, Record]
    write: dict[Place, Record]


def settle(applied: Records, synced: Records, stored: Records) -> Reconciliation:
    """Reconcile the local overrides (`applied`) with those in etcd (`stored`).

    `synced` is the content of etcd when it was last seen. If only etcd changed, its record wins; if
    both sides changed, the later stamp wins. A record missing from etcd is written again: it must
    have been lost, because lifting an override writes an ``auto`` record.
    """
    follow, write = {}, {}
    for place in {**applied, **stored}:
        ours, theirs = applied.get(place), stored.get(place)
        if ours is None:
            follow[place] = stored[place]
        elif theirs is None:
            write[place] = ours
        elif not ours.is_same(theirs):
            if not ours.is_same(synced.get(place)) and ours.stamp >= theirs.stamp:
                write[place] = ours
            else:
                follow[place] = theirs
    return Reconciliation(follow, write)


def implied(records: Records, overrides: Overrides, member: str, unix_now: float) -> Records:
    """Reconcile the saved records with the active overrides after a restart.

    An override may have expired while the server was down, or may predate the cluster. The saved
    records may be slightly out of date, so original stamps are kept and newer records in etcd win.
    """
    reconciled = {place: each for place, each in records.items() if each.state is None}
    for place, override in overrides.items():
        each = records.get(place)
        if each is None or each.state is not override.state:
            each = replace(record(override, member, unix_now), stamp=override.since)
        reconciled[place] = each
    for place, each in records.items():
        if place not in reconciled and each.left_seconds is not None:
            reconciled[place] = Record(None, each.stamp, each.member)
    return reconciled


# --- converting records to and from text --------------------------------------------------------


def place_of(text: str) -> Place | None:
    """Parse ``NODE`` or ``NODE/ROLE`` into a (node, role) pair; None if it is malformed."""
    node, slash, role = text.partition("/")
    if not node or (slash and not role):
        return None
    return node, role or None


def encode(record: Record) -> bytes:
    """Return a record as JSON."""
    return json.dumps(
        {
            "state": "auto" if record.state is None else str(record.state),
            "stamp": record.stamp,
            "member": record.member,
            "reason": record.reason[:_MAX_REASON_LENGTH],
            "age": record.age_seconds,
            "left": record.left_seconds,
        }
    ).encode()


def decode(value: bytes) -> Record | None:
    """Parse a record from JSON; None if it is invalid, as other programs can write to etcd."""
    try:
        fields: dict[str, Any] = json.loads(value) if len(value) <= MAX_BYTES else {}
        state = None if fields["state"] == "auto" else Verdict(fields["state"])
        left = None if fields["left"] is None else _seconds(fields["left"])
        if state is Verdict.UNKNOWN or not isinstance(fields["reason"], str):
            return None
        age = max(_seconds(fields["age"]), 0.0)
        member = str(fields["member"])
        return Record(state, _seconds(fields["stamp"]), member, fields["reason"], age, left)
    except (ValueError, KeyError, TypeError, RecursionError):
        return None


def _seconds(value: Any) -> float:
    """Return a JSON number as seconds; raises ValueError if it is too large for a date."""
    if isinstance(value, bool) or not isinstance(value, int | float) or not abs(value) < 1e11:
        raise ValueError(value)
    return float(value)


def encode_all(records: Records) -> dict[str, Any]:
    """Return records as a JSON-compatible dict for the state file."""
    return {place_text(place): encode(each).decode() for place, each in records.items()}


def decode_all(document: Mapping[str, Any]) -> dict[Place, Record]:
    """Parse the output of `encode_all`, skipping invalid entries."""
    records = {}
    for text, value in document.items():
        place, read = place_of(text), decode(str(value).encode())
        if place is not None and read is not None:
            records[place] = read
    return records
