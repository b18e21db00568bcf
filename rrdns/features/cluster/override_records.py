"""Overrides that several servers share: one record for each place, and which of two records counts.

A record travels as JSON. It says how long ago the override was set and how long it still holds,
because the clocks of two machines differ.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from rrdns.model.targets import Override, Verdict
from rrdns.selection.overrides import Place, place_text
from rrdns.selection.select import Overrides

MOST_OCTETS = 4096
_MOST_REASON = 1000


@dataclass(frozen=True, slots=True)
class Record:
    """The last override for a place; `state` is None for ``auto``.

    `stamp` is when it was given, in unix seconds by the clock of `member`, and with that name it is
    its identity. `age_seconds` and `left_seconds` (None: until it is lifted) were true when the
    record was written.
    """

    state: Verdict | None
    stamp: float
    member: str
    reason: str = ""
    age_seconds: float = 0.0
    left_seconds: float | None = None

    def is_same(self, other: "Record | None") -> bool:
        """Return whether another record is the same override, whenever it was written."""
        return other is not None and (self.stamp, self.member, self.state) == (
            other.stamp,
            other.member,
            other.state,
        )

    def override(self, unix_now: float) -> Override | None:
        """Return the override that it means, with times of this machine's clock."""
        if self.state is None or (self.left_seconds is not None and self.left_seconds <= 0):
            return None
        until = None if self.left_seconds is None else unix_now + self.left_seconds
        return Override(self.state, unix_now - self.age_seconds, until, self.reason)


Records = Mapping[Place, Record]


def record(override: Override | None, member: str, unix_now: float) -> Record:
    """Return the record of an override that was just set; None lifts what there was."""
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
    """Return a record with the times of now, for servers that read it later."""
    return replace(record, age_seconds=max(unix_now - since, 0.0), left_seconds=left_seconds)


class Settled(NamedTuple):
    """What follows when a server meets the store again: records to follow, records to write."""

    follow: dict[Place, Record]
    write: dict[Place, Record]


def settle(known: Records, synced: Records, stored: Records) -> Settled:
    """Compare what this server knows with what the store has.

    `synced` is what the store had when it was last seen. What changed in the store alone counts; of
    two changes the later one does, by the stamps. A record that is missing was lost, since ``auto``
    is a record too: it is written again.
    """
    follow, write = {}, {}
    for place in {**known, **stored}:
        ours, theirs = known.get(place), stored.get(place)
        if ours is None:
            follow[place] = stored[place]
        elif theirs is None:
            write[place] = ours
        elif not ours.is_same(theirs):
            if not ours.is_same(synced.get(place)) and ours.stamp >= theirs.stamp:
                write[place] = ours
            else:
                follow[place] = theirs
    return Settled(follow, write)


def implied(records: Records, overrides: Overrides, member: str, unix_now: float) -> Records:
    """Return the records after a restart, from those that were kept and the overrides that hold.

    An override may have ended while the server was off, or may be older than the cluster. The
    records may have been kept a while before the end: what the store has since counts more.
    """
    found = {place: each for place, each in records.items() if each.state is None}
    for place, override in overrides.items():
        each = records.get(place)
        if each is None or each.state is not override.state:
            each = replace(record(override, member, unix_now), stamp=override.since)
        found[place] = each
    for place, each in records.items():
        if place not in found and each.left_seconds is not None:
            found[place] = Record(None, each.stamp, each.member)
    return found


# --- as text ------------------------------------------------------------------------------------


def place_of(text: str) -> Place | None:
    """Return the place that a key names, None for what cannot be one."""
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
            "reason": record.reason[:_MOST_REASON],
            "age": record.age_seconds,
            "left": record.left_seconds,
        }
    ).encode()


def decode(value: bytes) -> Record | None:
    """Read a record; None for anything else, since others may write into the store."""
    try:
        found: dict[str, Any] = json.loads(value) if len(value) <= MOST_OCTETS else {}
        state = None if found["state"] == "auto" else Verdict(found["state"])
        left = None if found["left"] is None else _seconds(found["left"])
        if state is Verdict.UNKNOWN or not isinstance(found["reason"], str):
            return None
        age = max(_seconds(found["age"]), 0.0)
        member = str(found["member"])
        return Record(state, _seconds(found["stamp"]), member, found["reason"], age, left)
    except (ValueError, KeyError, TypeError, RecursionError):
        return None


def _seconds(value: Any) -> float:
    """Return a number of seconds that arithmetic and calendars can take."""
    if isinstance(value, bool) or not isinstance(value, int | float) or not abs(value) < 1e11:
        raise ValueError(value)
    return float(value)


def encode_all(records: Records) -> dict[str, Any]:
    """Return records as a document to keep on the disk."""
    return {place_text(place): encode(each).decode() for place, each in records.items()}


def decode_all(document: Mapping[str, Any]) -> dict[Place, Record]:
    """Read such a document; what is no record is left out."""
    found = {}
    for text, value in document.items():
        place, read = place_of(text), decode(str(value).encode())
        if place is not None and read is not None:
            found[place] = read
    return found
