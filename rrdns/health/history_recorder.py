"""Derives the history from the published snapshots, and keeps its size bounded.

Each subject has a list of up to MAX_EVENTS_PER_SUBJECT ended events, and all lists together hold up
to MAX_EVENTS. At a limit, an event older than 30 days is deleted. If there is none, the two closest
events of the longest list are merged, so that a flapping node displaces no other node's events.
Age alone deletes nothing, because the clock may be wrong. Times are Unix seconds.
"""

import heapq
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import chain
from typing import NamedTuple

from rrdns.health.history import (
    RETENTION_SECONDS,
    SERVER_STOPPED,
    Event,
    EventKind,
    History,
    NodeAddress,
    Subject,
)
from rrdns.model.assessment import Failure
from rrdns.model.hosts import Choice, Host, Selection
from rrdns.model.names import to_text
from rrdns.model.shards import differing
from rrdns.model.snapshot import HostAnswer, HostKey, Snapshot
from rrdns.model.targets import TargetKey, Verdict

# Limits on the number of finished events. Ongoing events are bounded by the size of the
# configuration.
MAX_EVENTS = 5000
MAX_EVENTS_PER_SUBJECT = 100
_MAX_REASON_CHARACTERS = 200
# Periods without a health check result are recorded only if they last this long, because every new
# address is unchecked for a moment.
_MIN_UNCHECKED_SECONDS = 15.0
# After a planned restart, a node needs a few checks to count as healthy. That is part of the drain.
_RETURN_SECONDS = 15.0


class _Problem(NamedTuple):
    """A problem found in a published snapshot.

    If a health check found it, `target` is set instead of `reason`, which is looked up from it.
    """

    subject: Subject
    reason: str = ""
    target: TargetKey | None = None


class HistoryRecorder:
    """Opens an event when a problem appears in a snapshot, and ends it when the problem is gone.

    `describe_failure` returns the reason why a target is down.
    """

    def __init__(self, describe_failure: Callable[[TargetKey], str]) -> None:
        self._describe_failure = describe_failure
        self._answers: Mapping[HostKey, HostAnswer] = {}
        self._problems_by_host: dict[HostKey, set[_Problem]] = {}
        # Counts the hosts that have each problem. Hosts share addresses, so a problem ends only
        # when no host has it any more.
        self._host_counts: Counter[_Problem] = Counter()
        self._open: dict[_Problem, Event] = {}
        self._ended: dict[Subject, list[Event]] = {}
        self._first_seen: Mapping[NodeAddress, float] = {}
        self._complete_since: float | None = None
        # When the previous run was last known to be alive; None once this run has published.
        self.stopped_at: float | None = None

    def restore(self, history: History, saved_at: float) -> None:
        """Continue the history of a previous run, whose open events end at `saved_at`."""
        self._first_seen, self._complete_since = history.first_seen, history.complete_since
        self.stopped_at = saved_at
        for event in sorted(history.events, key=lambda event: event.start):
            is_open = event.end is None
            self._add(
                event._replace(end=event.until(saved_at), is_interrupted=True) if is_open else event
            )

    def history(self) -> History:
        """Return an immutable copy, which other threads may read."""
        events = (*chain.from_iterable(self._ended.values()), *self._open.values())
        return History(events, self._first_seen, self._complete_since)

    def record(self, snapshot: Snapshot, now: float) -> bool:
        """Take a newly published snapshot into account; return whether the history changed."""
        before, after = self._answers, snapshot.answers
        self._answers = after
        if self._complete_since is None:
            self._complete_since = now
        if self.stopped_at is not None and self.stopped_at < now:
            self._add(Event(SERVER_STOPPED, self.stopped_at, now))
        self.stopped_at = None

        changed_hosts = differing(before, after)
        is_reconfigured = any(
            _host(before.get(key)) is not _host(after.get(key)) for key in changed_hosts
        )
        if is_reconfigured:
            choices = (choice for answer in after.values() for choice in answer.selection.choices)
            places = (NodeAddress.of(choice.member) for choice in choices)
            self._first_seen = {place: self._first_seen.get(place, now) for place in places}
        for key in changed_hosts:
            self._host_counts.subtract(self._problems_by_host.pop(key, ()))
            if key in after:
                problems = set(_problems(after[key].selection))
                self._problems_by_host[key] = problems
                self._host_counts.update(problems)
        self._host_counts = +self._host_counts

        ended = [problem for problem in self._open if problem not in self._host_counts]
        begun = [problem for problem in self._host_counts if problem not in self._open]
        for problem in ended:
            event = self._open.pop(problem)
            self._add(event._replace(end=event.until(now)))
        for problem in begun:
            reason = self._describe_failure(problem.target) if problem.target else problem.reason
            self._open[problem] = Event(problem.subject, now, None, reason[:_MAX_REASON_CHARACTERS])
        if ended:
            self._shrink(now)
        return bool(ended or begun or is_reconfigured)

    def record_reset(self, places: Iterable[NodeAddress], reason: str, now: float) -> None:
        """Record that an operator has reset these addresses."""
        for place in places:
            self._add(Event(Subject(EventKind.RESET, place), now, now, reason))
        self._shrink(now)

    def follow_clock(self, step_seconds: float, now: float) -> None:
        """Adjust to a step of the clock: keep the durations, and leave no event in the future."""

        def past(time: float) -> float:
            return time + step_seconds if time > now else time

        for problem, event in self._open.items():
            self._open[problem] = event._replace(start=event.start + step_seconds)
        for events in self._ended.values():
            events[:] = [one._replace(start=past(one.start), end=past(_end(one))) for one in events]
        self._first_seen = {place: past(time) for place, time in self._first_seen.items()}
        self._complete_since = self._complete_since and past(self._complete_since)

    def _add(self, event: Event) -> None:
        subject = event.subject
        if subject.kind is EventKind.UNCHECKED and _seconds(event) < _MIN_UNCHECKED_SECONDS:
            return
        if subject.kind is EventKind.OUTAGE and _seconds(event) < _RETURN_SECONDS:
            drains = self._ended.get(subject._replace(kind=EventKind.DRAIN))
            if drains and drains[-1].end == event.start:
                drains[-1] = drains[-1]._replace(end=event.end)
                return
        events = self._ended.setdefault(subject, [])
        events.append(event)
        if len(events) > MAX_EVENTS_PER_SUBJECT:
            self._shorten(subject, _end(event))

    def _shrink(self, now: float) -> None:
        """Enforce MAX_EVENTS."""

        def rank(subject: Subject) -> tuple[bool, int, float]:
            events = self._ended[subject]
            return not _has_expired(events[0], now), -len(events), _end(events[-1])

        excess = sum(map(len, self._ended.values())) - MAX_EVENTS
        if excess <= 0:
            return
        heap = [(rank(subject), index, subject) for index, subject in enumerate(self._ended)]
        heapq.heapify(heap)
        for _ in range(excess):
            _, index, subject = heapq.heappop(heap)
            self._shorten(subject, now)
            if subject in self._ended:
                heapq.heappush(heap, (rank(subject), index, subject))

    def _shorten(self, subject: Subject, now: float) -> None:
        """Make a subject's list shorter by one event."""
        events = self._ended[subject]
        if len(events) > 1 and not _has_expired(events[0], now):
            _merge_closest(events)
            return
        end = _end(events.pop(0))
        self._complete_since = max(self._complete_since or end, end)
        if not events:
            del self._ended[subject]


def _has_expired(event: Event, now: float) -> bool:
    return _end(event) < now - RETENTION_SECONDS


def _end(event: Event) -> float:
    return event.until(event.start)


def _seconds(event: Event) -> float:
    return event.duration_seconds(event.start)


def _merge_closest(events: list[Event]) -> None:
    """Merge the two consecutive events that span the shortest time; isolated ones stay exact."""
    index = min(range(len(events) - 1), key=lambda at: _end(events[at + 1]) - events[at].start)
    first, second = events[index : index + 2]
    start, end = min(first.start, second.start), max(_end(first), _end(second))
    events[index : index + 2] = [
        second._replace(
            start=start,
            end=end,
            reason=max(first, second, key=_seconds).reason,
            occurrences=first.occurrences + second.occurrences,
            pause_seconds=max(0.0, end - start - _seconds(first) - _seconds(second)),
        )
    ]


def _problems(selection: Selection) -> Iterator[_Problem]:
    for choice in selection.choices:
        if choice.is_full:
            # It is in the answers, and takes what mail it can.
            continue
        if choice.assessment.verdict is not Verdict.UP or choice.override or choice.is_held_out:
            yield _address_problem(choice)
    if (selection.failopen or selection.degraded) and not selection.drained:
        host, family = to_text(selection.host.name), str(selection.family)
        if selection.failopen:
            subject, reason = (
                Subject(EventKind.FAIL_OPEN, None, host, family),
                "too few healthy addresses",
            )
        else:
            subject, reason = Subject(EventKind.DEGRADED, None, host, family), "no healthy address"
        yield _Problem(subject, selection.drain_reason or reason)


def _address_problem(choice: Choice) -> _Problem:
    place, key = NodeAddress.of(choice.member), choice.member.target.key
    if (override := choice.override) is not None:
        kind = EventKind.DRAIN if override.state is Verdict.DOWN else EventKind.FORCED_UP
        return _Problem(Subject(kind, place), override.reason)
    if choice.is_held_out:
        return _Problem(Subject(EventKind.HELD_OUT, place), "flap damping")
    if Failure.CERTIFICATE in choice.assessment.failures:
        return _Problem(Subject(EventKind.INVALID_CERTIFICATE, place), "not valid for an MX host")
    if choice.assessment.verdict is not Verdict.DOWN:
        is_pending = choice.assessment.is_pending
        reason = "waiting to pass its checks" if is_pending else "no health check result"
        return _Problem(Subject(EventKind.UNCHECKED, place), reason)
    if choice.assessment.is_draining:
        return _Problem(Subject(EventKind.DRAIN, place), target=key)
    return _Problem(Subject(EventKind.OUTAGE, place), target=key)


def _host(answer: HostAnswer | None) -> Host | None:
    return None if answer is None else answer.selection.host
