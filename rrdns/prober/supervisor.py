"""The server's side of the health checks: the states of all targets, and the checker process.

The checker reports twice a second, and at once when a verdict changes. If it dies or stops
reporting, it is restarted with the known states, so that no node drops out of DNS. Verdicts that
expire in the meantime become unknown.

If the server's event loop hangs, a thread publishes new verdicts instead (`reports.py`).
"""

import asyncio
import logging
import time
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import replace

from rrdns.health.events import describe_target
from rrdns.health.isolation import Blindness, blindness
from rrdns.health.state import TargetState, carried_over, expired, overridden, reset
from rrdns.health.watched import place_of
from rrdns.model.assessment import Assessment, Assessments
from rrdns.model.targets import CheckKind, Reason, Target, TargetKey, Verdict
from rrdns.prober.messages import Line, Outvoted, Overridden, ProbeNow, Report, Reset, Watch
from rrdns.prober.reports import Reports
from rrdns.prober.spawn import CheckerProcess, spawn_checker
from rrdns.prober.state_log import log_changes
from rrdns.process.tasks import Tasks
from rrdns.process.threads import run_in_thread

_log = logging.getLogger("rrdns.health")

_POLL_SECONDS = 1.0
# The checker is restarted after this many watchdog ticks without a report. Count ticks instead of
# elapsed time, because this process may have been suspended.
_SILENT_POLLS = 6
# A new checker gets more time for its first report, because the machine may be overloaded.
_STARTING_POLLS = 60
_AGAIN_SECONDS = 1.0
# If the checker is lost twice within this time, it counts as failing repeatedly for as long again.
_STEADY_SECONDS = 10.0

States = Mapping[TargetKey, TargetState]


class Supervisor:
    """Runs health checks in the checker process, and keeps the state of each target.

    Use from one event loop only.

    - `spawn` starts the first checker process.
    - `on_states` is called with each batch of new states.
    - `on_change` is called after `on_states` if something changed that must be published or saved.
    - `on_late` is called in a thread if an assessment changes while the event loop hangs.
    - `failures` counts failed checks since startup.
    - `voided` counts discarded results since startup.
    - `blind` is set while every check fails with a local error.
    """

    def __init__(
        self,
        spawn: Callable[[], CheckerProcess],
        on_change: Callable[[], None],
        on_states: Callable[[States], None] = lambda _: None,
        on_late: Callable[[], None] = lambda: None,
    ) -> None:
        self.states: dict[TargetKey, TargetState] = {}
        self.failures: Counter[tuple[TargetKey, Reason]] = Counter()
        self.voided = 0
        self.blind: Blindness | None = None
        self._spawn = spawn
        self._process: CheckerProcess
        self._on_change, self._on_states, self._on_late = on_change, on_states, on_late
        # Each value stays the same object until it changes, because snapshots compare by identity.
        self._assessments: dict[TargetKey, Assessment] = {}
        self._watch = Watch((), {}, 1)
        self._reports = Reports(self._take, self._lost, self._publish_late)
        self._published_late: Mapping[TargetKey, Assessment] = {}
        self._troubles: tuple[str, ...] = ()
        self._silent_polls = 0
        self._reported = False
        self._lost_at = self._failing_until = float("-inf")
        self._closing = False
        self._all_judged = asyncio.Event()
        self._tasks = Tasks()
        self._timer: asyncio.TimerHandle | None = None

    def assessments(self) -> dict[TargetKey, Assessment]:
        """Return each target's assessment, including unprocessed reports. Thread-safe."""
        assessments = self._assessments.copy()
        assessments |= {key: state.assessment for key, state in self._unprocessed().items()}
        return assessments

    def state_of(self, key: TargetKey) -> TargetState | None:
        """Return the state that a target's entry in `assessments` comes from."""
        return self._unprocessed().get(key) or self.states.get(key)

    def _unprocessed(self) -> States:
        reports = tuple(self._reports.waiting)
        return {key: new for each in reports for key, new in self._current(each.states).items()}

    def troubles(self) -> Iterable[str]:
        """Return messages about problems that prevent health checks from producing results."""
        if self._keeps_failing:
            return (*self._troubles, "the checker process fails repeatedly: see the log")
        return self._troubles

    @property
    def _keeps_failing(self) -> bool:
        return time.monotonic() < self._failing_until

    # --- managing the set of targets ------------------------------------------------------------

    def watch(
        self,
        targets: Iterable[Target],
        used_by: Mapping[TargetKey, str],
        *,
        is_reload: bool,
        concurrency: int,
        user: str | None,
    ) -> None:
        """Check exactly these targets; a target with the same key keeps its state."""
        level = logging.getLogger().getEffectiveLevel()
        request = Watch(tuple(targets), used_by, concurrency, user=user, level=level)
        if request == self._watch:
            # The targets are unchanged. This is common: zones and domain lists may change every
            # second.
            return
        self._watch, before = request, self.states
        self._carry_over(before, is_reload=is_reload)
        for counter in [counter for counter in self.failures if counter[0] not in self.states]:
            del self.failures[counter]
        added = {key: state for key, state in self.states.items() if key not in before}
        self._reports.send(replace(request, states=added))

    def restore(self, states: States) -> None:
        """Set the states from before a restart; to be called before `start`."""
        self._carry_over(states, is_reload=False)

    def _carry_over(self, states: States, *, is_reload: bool) -> None:
        targets, used_by, now = self._watch.targets, self._watch.used_by, time.monotonic()
        places = {each.key: place_of(each, used_by.get(each.key, "")) for each in targets}
        self.states = carried_over(states, targets, now, is_reload=is_reload, places=places)
        self._assessments = {key: state.assessment for key, state in self.states.items()}

    def set_overrides(self, overrides: Mapping[TargetKey, Verdict]) -> None:
        """Record the states that operators have forced; the other targets have no override."""
        now = time.monotonic()
        # Take the same step as the checker will, so that the next answers already reflect it.
        states = {
            target.key: overridden(state, overrides.get(target.key), now, target.settings)
            for target in self._watch.targets
            if (state := self.states[target.key]).override is not overrides.get(target.key)
        }
        if states:
            self._reports.send(Overridden({key: overrides.get(key) for key in states}, now))
            self._enter(states)

    def reset(self, assessments: Assessments) -> None:
        """Forget the past of these targets, here and in the checker, which checks them anew.

        The given assessments say which targets are in DNS, and stay there. A cluster's vote makes
        them differ from this server's own.
        """
        now, states = time.monotonic(), {}
        for target in self._watch.targets:
            if target.key in assessments:
                state = replace(self.states[target.key], assessment=assessments[target.key])
                states[target.key] = reset(state, now, target.settings)
        self._reports.send(Reset(assessments, now))
        self._enter(states)

    def probe_now(self, target: TargetKey, *, all_checks: bool = False) -> None:
        """Ask the checker to run a target's fast check, or all of its checks, immediately."""
        self._reports.send(ProbeNow(target, all_checks))

    def note_outvoted(self, target: TargetKey, *, was_alone: bool = False) -> None:
        """Tell the checker that the cluster has outvoted the latest outage of a target."""
        self._reports.send(Outvoted(target, was_alone))

    async def first_round(self, limit_seconds: float) -> None:
        """Wait until every target has a verdict, or for `limit_seconds` at most."""
        with suppress(TimeoutError):
            async with asyncio.timeout(limit_seconds):
                while any(map(_is_undecided, self.states.values())):
                    self._all_judged.clear()
                    await self._all_judged.wait()

    # --- starting and stopping the checker process ----------------------------------------------

    async def start(self) -> None:
        """Start the checker, and replace it if it fails."""
        self._process = self._spawn()
        self._reports.start()
        await self._connect()
        self._schedule_poll()

    async def close(self) -> None:
        """Stop the checker process."""
        self._closing = True
        if self._timer is not None:
            self._timer.cancel()
        self._reports.close()
        self._tasks.cancel()
        await run_in_thread(self._process.kill)

    async def _connect(self) -> None:
        await self._reports.connect(self._process.channel)
        self._silent_polls = 0
        self._reports.send(replace(self._watch, states=self.states))

    def _lost(self) -> None:
        if not self._closing:
            _log.error("event=checker_lost pid=%d: it is started again", self._process.pid)
            now = time.monotonic()
            if now - self._lost_at < _STEADY_SECONDS:
                self._failing_until = now + _STEADY_SECONDS
            self._lost_at = now
            pause = _AGAIN_SECONDS if self._keeps_failing else 0.0
            self._reported = False
            self._troubles = ("health checks are paused: the checker process is restarting",)
            self._tasks.start(self._replace(pause), "replace-checker")

    async def _replace(self, pause: float) -> None:
        while True:
            try:
                await run_in_thread(self._process.kill)
                await asyncio.sleep(pause)
                self._process = spawn_checker()
                await self._connect()
            except OSError as error:
                _log.error("event=checker_missing: %s", error.strerror)
                self._process.channel.close()
                pause = _AGAIN_SECONDS
            else:
                return

    # --- processing the checker's reports -------------------------------------------------------

    def _publish_late(self) -> None:
        """Publish new verdicts while the event loop hangs; called in the watchdog thread."""
        assessments = self.assessments()
        if assessments != (self._published_late or self._assessments):
            _log.error(
                "event=late: the main event loop hangs; the watchdog thread now applies health"
                " check results to DNS"
            )
            self._published_late = assessments
            self._on_late()

    def _take(self, report: Report) -> None:
        self._published_late = {}
        self._silent_polls = 0
        if not self._reported:
            self._reported = True
            _log.info("event=checker pid=%d", self._process.pid)
        self._troubles = report.troubles
        self.voided += report.voided
        for place, count in report.failures.items():
            if place[0] in self.states:
                self.failures[place] += count
        # Update the DNS answers before logging, so that slow logging cannot delay a failover.
        self._enter(self._current(report.states))
        for line in report.log:
            _emit_log_line(line)

    def _current(self, states: States) -> States:
        """Return the reported states that no reload, override or reset has outdated."""
        return {
            key: state
            for key, state in states.items()
            if (held := self.states.get(key)) and state.override_at >= held.override_at
        }

    def _enter(self, states: States) -> None:
        has_changed = False
        for key, state in states.items():
            before, self.states[key] = self.states[key], state
            # What a transaction has taught is saved at once, so that it survives a crash.
            has_changed |= state.memory != before.memory
            if state.assessment != before.assessment:
                self._assessments[key] = state.assessment
                has_changed = True
        if self.blind or any(state.fast.is_local for state in states.values()):
            self.blind = blindness(self.blind, self.states.values())
        self._all_judged.set()
        self._on_states(states)
        if has_changed:
            self._on_change()

    # --- detecting a checker that has stopped reporting -----------------------------------------

    def _schedule_poll(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(_POLL_SECONDS, self._poll)

    def _poll(self) -> None:
        self._schedule_poll()
        self._reports.note_life()
        self._silent_polls += 1
        patience = _SILENT_POLLS if self._reported else _STARTING_POLLS
        if self._silent_polls == patience and self._reports.is_connected:
            _log.error("event=checker_silent pid=%d", self._process.pid)
            self._reports.cut()
        # A checker that dies soon after each start is never silent for long, but has no results.
        if self._silent_polls >= _SILENT_POLLS or self._keeps_failing:
            self._enter(dict(self._expired(time.monotonic())))

    def _expired(self, now: float) -> Iterable[tuple[TargetKey, TargetState]]:
        for target in self._watch.targets:
            state = self.states[target.key]
            after = expired(state, now, target.settings)
            if after is not state:
                log_changes(describe_target(target), state, after)
                yield target.key, after


def _is_undecided(state: TargetState) -> bool:
    """Return whether startup must still wait for this target; a restored verdict is enough."""
    if state.verdict is Verdict.UNKNOWN:
        owes_a_pass = state.assessment.is_pending and not state.assessment.is_awaited
        return state.fast.slowdown is None and not owes_a_pass
    is_restored = CheckKind.FAST in state.checks and state.fast.last is None
    return state.verdict is Verdict.UP and not is_restored and bool(state.awaited)


def _emit_log_line(line: Line) -> None:
    logger = logging.getLogger(line.logger)
    if logger.isEnabledFor(line.level):
        record = logger.makeRecord(line.logger, line.level, "", 0, line.text, (), None)
        record.created = line.created
        if line.exception is not None:
            record.__dict__["exception"] = line.exception
        logger.handle(record)
