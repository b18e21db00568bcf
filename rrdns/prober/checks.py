"""The server's side of the health checks: the states of all targets, and the checker process.

The checker reports twice a second, and at once when a verdict changes. If it dies or stops
reporting, it is restarted with the known states, so that no node drops out of DNS. Verdicts that
expire in the meantime become unknown.

If the server's event loop hangs, a thread publishes new verdicts instead (`reports.py`).
"""

import asyncio
import logging
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import replace

from rrdns.health.combined import configured, inherited
from rrdns.health.events import describe_change, describe_key
from rrdns.health.isolation import Blindness, blindness
from rrdns.health.state import TargetState, health, lapse, new_state, unprobed_state
from rrdns.health.watched import is_probed
from rrdns.model.snapshot import Unfit
from rrdns.model.targets import Health, Reason, Target, TargetKey, Verdict
from rrdns.prober.messages import Line, ProbeNow, Report, Watch
from rrdns.prober.reports import Reports
from rrdns.prober.spawn import CheckerProcess, spawn_checker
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

# Receives new states and failed checks; returns whether the DNS answers must be recomputed.
Observer = Callable[[Mapping[TargetKey, TargetState], Iterable[tuple[TargetKey, Reason]]], bool]


class Checks:
    """Runs health checks in the checker process, and keeps the state of each target.

    Use from one event loop only.

    - `spawn` starts the first checker process.
    - `on_states` is called with each batch of new states.
    - `on_change` is called after `on_states` if an effective state changed.
    - `on_late` is called in a thread if a state changes while the event loop hangs.
    - `failures` counts failed checks since startup.
    - `voided` counts discarded results since startup.
    - `blind` is set while every check fails with a local error.
    """

    def __init__(self, spawn: Callable[[], CheckerProcess], on_change: Callable[[], None]) -> None:
        self.states: dict[TargetKey, TargetState] = {}
        self.failures: dict[tuple[TargetKey, Reason], int] = {}
        self.voided = 0
        self.blind: Blindness | None = None
        self.on_states: Callable[[Mapping[TargetKey, TargetState]], None] = lambda _: None
        self.observe: Observer = lambda _states, _failures: False
        self.on_late: Callable[[], None] = lambda: None
        self._spawn = spawn
        self._process: CheckerProcess
        self._on_change = on_change
        self._healths: dict[TargetKey, Health] = {}
        self._unfit: Unfit = {}
        self._watch = Watch((), {}, False, 1)
        self._reports = Reports(self._take, self._lost, self._publish_late)
        self._published_late: Mapping[TargetKey, Health] = {}
        self._troubles: tuple[str, ...] = ()
        self._silent_polls = 0
        self._reported = False
        self._closing = False
        self._all_judged = asyncio.Event()
        self._tasks = Tasks()
        self._timer: asyncio.TimerHandle | None = None

    def healths(self) -> dict[TargetKey, Health]:
        """Return each target's effective state, including unprocessed reports. Thread-safe."""
        healths = self._healths.copy()
        for report in tuple(self._reports.waiting):
            healths |= {
                key: health(state) for key, state in report.states.items() if key in healths
            }
        return healths

    def unfit(self) -> Unfit:
        """Return, for each target, the hosts that exclude it because of a certificate mismatch."""
        return self._unfit

    def troubles(self) -> Iterable[str]:
        """Return messages about problems that prevent health checks from producing results."""
        return self._troubles

    # --- managing the set of targets ------------------------------------------------------------

    def watch(
        self,
        targets: Iterable[Target],
        used_by: Mapping[TargetKey, str],
        *,
        added_by_reload: bool,
        concurrency: int,
        user: str | None,
    ) -> None:
        """Check exactly these targets; a target with the same key keeps its state."""
        wanted = {target.key: target for target in targets}
        request = Watch(
            tuple(wanted.values()),
            used_by,
            added_by_reload,
            concurrency,
            user=user,
            level=logging.getLogger().getEffectiveLevel(),
        )
        if request == self._watch:
            # The targets are unchanged. This is common: zones and domain lists may change every
            # second.
            return
        now = time.monotonic()
        fresh = new_state(now, added_by_reload)
        heirs = inherited(self.states, request.targets, now, added_by_reload=added_by_reload)
        kept = {**self.states, **heirs}
        self.states = {
            key: configured(
                kept.get(key) or (fresh if is_probed(target) else unprobed_state(now)),
                target.settings,
                now,
            )
            for key, target in wanted.items()
        }
        self._healths = {key: health(state) for key, state in self.states.items()}
        self._unfit = _unfit(self.states)
        self.failures = {
            place: count for place, count in self.failures.items() if place[0] in wanted
        }
        self._watch = request
        self._reports.send(replace(request, states=heirs))

    def probe_now(self, target: TargetKey) -> None:
        """Ask the checker to probe a target immediately."""
        self._reports.send(ProbeNow(target))

    def restore(self, states: Mapping[TargetKey, TargetState]) -> None:
        """Set the states from before a restart; to be called before `start`."""
        now, targets = time.monotonic(), self._watch.targets
        restored = inherited(states, targets, now, added_by_reload=False) | {
            target.key: configured(states[target.key], target.settings, now)
            for target in targets
            if target.key in states
        }
        self.states |= restored
        self._healths |= {key: health(state) for key, state in restored.items()}
        self._unfit = _unfit(self.states)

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
            # A checker that died before its first report may die again at once, so delay the
            # restart.
            pause = 0.0 if self._reported else _AGAIN_SECONDS
            self._reported = False
            self._troubles = ("health checks are paused: the checker process is restarting",)
            self._tasks.start(self._replace(pause), "replace-checker")

    async def _replace(self, pause: float) -> None:
        await run_in_thread(self._process.kill)
        await asyncio.sleep(pause)
        while True:
            try:
                self._process = spawn_checker()
                break
            except OSError as error:
                _log.error("event=checker_missing: %s", error.strerror)
                await asyncio.sleep(_AGAIN_SECONDS)
        await self._connect()

    # --- processing the checker's reports -------------------------------------------------------

    def _publish_late(self) -> None:
        """Publish new verdicts while the event loop hangs; called in the watchdog thread."""
        healths = self.healths()
        if healths != (self._published_late or self._healths):
            _log.error(
                "event=late: the main event loop hangs; the watchdog thread now applies health"
                " check results to DNS"
            )
            self._published_late = healths
            self.on_late()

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
                self.failures[place] = self.failures.get(place, 0) + count
        # Update the DNS answers before logging, so that slow logging cannot delay a failover.
        self._enter(report.states, report.failures)
        for line in report.log:
            _emit_log_line(line)

    def _enter(
        self,
        states: Mapping[TargetKey, TargetState],
        failures: Iterable[tuple[TargetKey, Reason]] = (),
    ) -> None:
        changed, refitted = self.observe(states, failures), False
        for key, state in states.items():
            # Ignore targets that were removed after the checker wrote this report.
            if key in self.states:
                before, self.states[key] = self.states[key], state
                effective = health(state)
                refitted |= state.unfit != before.unfit
                # Count it as a change if a node has refused a spam or virus sample for the first
                # time, so that this fact is saved at once and survives a crash.
                changed |= state.refused_samples != before.refused_samples
                if effective is not self._healths[key]:
                    self._healths[key] = effective
                    changed = True
        if self.blind or any(_is_local(state) for state in states.values()):
            self.blind = blindness(self.blind, self.states.values())
        self._all_judged.set()
        if refitted:
            self._unfit = _unfit(self.states)
        self.on_states(states)
        if changed or refitted:
            self._on_change()

    # --- detecting a checker that has stopped reporting -----------------------------------------

    def _schedule_poll(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(_POLL_SECONDS, self._poll)

    def _poll(self) -> None:
        self._schedule_poll()
        self._reports.note_life()
        self._silent_polls += 1
        if self._silent_polls < _SILENT_POLLS:
            return
        patience = _SILENT_POLLS if self._reported else _STARTING_POLLS
        if self._silent_polls == patience and self._reports.is_connected:
            _log.error("event=checker_silent pid=%d", self._process.pid)
            self._reports.cut()
        self._enter(dict(self._lapsed(time.monotonic())))

    def _lapsed(self, now: float) -> Iterable[tuple[TargetKey, TargetState]]:
        for target in self._watch.targets:
            state = self.states[target.key]
            after = lapse(state, now, target.settings)
            if after is not state:
                change = describe_change(state, after)
                _log.warning("event=target_state %s %s", describe_key(target.key), change)
                yield target.key, after


def _unfit(states: Mapping[TargetKey, TargetState]) -> Unfit:
    return {key: hosts for key, state in states.items() if (hosts := state.unfit)}


def _is_undecided(state: TargetState) -> bool:
    """Return whether startup must still wait for this target; a restored verdict is enough."""
    if state.verdict is Verdict.UNKNOWN:
        return state.slowdown is None
    is_restored = state.last is None and state.last_at is not None
    return state.verdict is Verdict.UP and not is_restored and state.awaits_slow_check


def _is_local(state: TargetState) -> bool:
    return state.last is not None and state.last.reason is Reason.LOCAL


def _emit_log_line(line: Line) -> None:
    logger = logging.getLogger(line.logger)
    if logger.isEnabledFor(line.level):
        record = logger.makeRecord(line.logger, line.level, "", 0, line.text, (), None)
        record.created = line.created
        if line.exception is not None:
            record.__dict__["exception"] = line.exception
        logger.handle(record)
