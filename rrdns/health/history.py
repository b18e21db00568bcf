"""The last hour of each address's effective state, for the timelines on the status page."""

from collections import deque
from typing import NamedTuple

from rrdns.model.hosts import Choice, Host
from rrdns.model.shards import differing
from rrdns.model.snapshot import HostAnswer, Snapshot
from rrdns.model.targets import Health

SEGMENTS = 60
SEGMENT_SECONDS = 60.0
# Beyond this many state changes in an hour, an address's oldest changes are dropped.
_MAX_CHANGES = 240
# Each segment of a timeline shows the worst state during that minute.
_WORST_FIRST = (Health.DOWN, Health.PENDING, Health.UNKNOWN, Health.UP)

Place = tuple[str, str, str, int]


class _Change(NamedTuple):
    at: float
    state: Health


class History:
    """Records the effective states of each published snapshot.

    Places are (node, role, address, port), times are unix seconds. Addresses that leave the
    configuration are forgotten.
    """

    def __init__(self) -> None:
        self._changes: dict[Place, deque[_Change]] = {}
        self._noted: Snapshot | None = None

    def note(self, snapshot: Snapshot, unix_now: float) -> None:
        """Record the state of each address in a snapshot, from now on.

        A certificate mismatch (UNFIT) concerns only one host, so it is recorded as UP.
        """
        noted, self._noted = self._noted, snapshot
        before, now = {} if noted is None else noted.answers, snapshot.answers
        changed = differing(before, now)
        states = {
            _place(choice): Health.UP if choice.health is Health.UNFIT else choice.health
            for key in changed
            if key in now
            for choice in now[key].selection.choices
        }
        if any(_host(before.get(key)) is not _host(now.get(key)) for key in changed):
            choices = (choice for answer in now.values() for choice in answer.selection.choices)
            for place in self._changes.keys() - set(map(_place, choices)):
                del self._changes[place]
        for place, state in states.items():
            changes = self._changes.setdefault(place, deque(maxlen=_MAX_CHANGES))
            if not changes or changes[-1].state is not state:
                changes.append(_Change(unix_now, state))
                _forget(changes, unix_now - SEGMENTS * SEGMENT_SECONDS)

    def strip(self, place: Place, unix_now: float) -> tuple[Health | None, ...]:
        """Return the worst state of each minute of the last hour, the latest last.

        None for minutes in which the state was not known.
        """
        changes = tuple(self._changes.get(place, ()))
        first = unix_now - SEGMENTS * SEGMENT_SECONDS
        segments: list[Health | None] = [None] * SEGMENTS
        ends = [*(change.at for change in changes), unix_now][1:]
        for change, end in zip(changes, ends, strict=True):
            start_index = max(0, int((change.at - first) // SEGMENT_SECONDS))
            end_index = min(SEGMENTS - 1, int((end - first) // SEGMENT_SECONDS))
            for index in range(start_index, end_index + 1):
                segments[index] = _worse(segments[index], change.state)
        return tuple(segments)


def _place(choice: Choice) -> Place:
    member = choice.member
    target = member.target
    return member.node, member.role, target.address, target.settings.port


def _host(answer: HostAnswer | None) -> Host | None:
    return None if answer is None else answer.selection.host


def _forget(changes: deque[_Change], before: float) -> None:
    """Drop the entries for states that ended before the time `before`."""
    while len(changes) > 1 and changes[1].at < before:
        changes.popleft()


def _worse(one: Health | None, other: Health) -> Health:
    return next(state for state in _WORST_FIRST if state in (one, other))
