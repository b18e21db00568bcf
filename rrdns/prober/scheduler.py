"""The scheduler: starts probes, processes their results, and owns the state of every target.

Everything runs on one event loop. `Pacer` starts the probes on time, and `StallDetector` detects
stalls of the loop. A failure that such a stall may have caused is discarded ("void").
"""

import asyncio
import logging
import random
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from types import MappingProxyType
from typing import Final

from rrdns.health.combined import cautions, configured, step_slow
from rrdns.health.event_counts import Tally
from rrdns.health.events import describe_change, describe_fits, describe_result, describe_warning
from rrdns.health.lateness import BEAT_SECONDS, StallDetector, excuses
from rrdns.health.state import TargetState, health, new_state, next_interval_seconds, step
from rrdns.health.votes import is_news
from rrdns.health.watched import Passed, WatchedTarget, is_probed, watch
from rrdns.model.targets import (
    Caution,
    CheckKind,
    Health,
    Outcome,
    ProbeResult,
    Reason,
    Target,
    TargetKey,
    Verdict,
)
from rrdns.prober.host_names import probe_hosts
from rrdns.prober.hostname import HostName
from rrdns.prober.pacer import Pacer, Run
from rrdns.prober.probe import Prober
from rrdns.prober.slow_checks import SlowChecks

logger = logging.getLogger("rrdns.health")

_JITTER: Final = 0.1
# The first probes start at this spacing, but all within a second, so that startup stays fast.
_SPREAD_SECONDS: Final = 0.002
_SPREAD_STARTS: Final = 500
_POLL_SECONDS: Final = 1.0
# An event loop stall of at least this length is not counted toward the age of verdicts.
_EXCUSED_STALL_SECONDS: Final = 1.0
_STOPPED_SECONDS: Final = 5.0
_BEHIND_SECONDS: Final = 5.0
_LOG_AGAIN_SECONDS: Final = 60.0

OnState = Callable[[TargetKey, TargetState], object]


class Scheduler:
    """Probes targets, keeps their states, and calls `on_change` when an effective state changes.

    Use from one event loop only.

    - `on_change` is called before the change is logged.
    - `on_news` is called with a state that cluster peers need: one that changes a vote, or a first
      failure.
    - `concurrency` limits the number of simultaneous probes.
    - `clock` is the event loop's monotonic clock, in seconds.
    - `stuck` lists the targets that were due but have had no result for longer than a verdict is
      valid.
    - `blind` counts the targets whose results have been discarded for several seconds because the
      event loop is overloaded.
    """

    def __init__(
        self,
        *,
        concurrency: int,
        on_change: OnState,
        on_news: OnState = lambda _key, _state: None,
        prober: Prober = probe_hosts,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self.failures: dict[tuple[TargetKey, Reason], int] = {}
        self.voided = 0
        self.stuck: tuple[TargetKey, ...] = ()
        self.blind = 0
        self._on_change = on_change
        self._on_news = on_news
        self._prober = prober
        self._clock = clock
        self._random = random.Random()  # noqa: S311 - spreads load, guards nothing
        self._watched: dict[TargetKey, WatchedTarget] = {}
        self._healths: dict[TargetKey, Health] = {}
        self._pacer = Pacer(self._probe, self._ended, concurrency=concurrency, clock=clock)
        self._pulse = StallDetector(clock())
        self._timer: asyncio.TimerHandle | None = None
        self._sweep_at = self._log_behind_at = float("-inf")
        self._tally = Tally()
        self._host_name = HostName()
        self._hurried: set[TargetKey] = set()
        self._passed: Passed = {}
        self._warned: dict[TargetKey, set[tuple[CheckKind, Caution]]] = {}
        self._slow_checks = SlowChecks(
            self._watched,
            self._take_slow,
            is_late=lambda: self._timer is not None and self._pulse.is_late(clock()),
            own_name=lambda: self._host_name.text,
            concurrency=concurrency,
            clock=clock,
        )

    @property
    def states(self) -> Mapping[TargetKey, TargetState]:
        """The state of every target; an expired verdict may remain for up to a second."""
        return {key: watched.state for key, watched in self._watched.items()}

    def healths(self) -> dict[TargetKey, Health]:
        """Return the effective state of every target."""
        return self._healths.copy()

    def troubles(self) -> Iterable[str]:
        """Describe problems that prevent health checks from running; down nodes are not listed."""
        if self._timer is not None and self._clock() - self._pulse.due >= _STOPPED_SECONDS:
            yield "the health check watchdog has stopped"
        if self.blind:
            yield f"this machine is too busy to check {self.blind} addresses in time"
        if self.stuck:
            others = f" and of {len(self.stuck) - 1} others" if len(self.stuck) > 1 else ""
            first = f"{self.stuck[0].address} port {self.stuck[0].port}"
            yield f"the checks of {first}{others} have stopped returning results"

    def set_concurrency(self, concurrency: int) -> None:
        """Limit the running probes; if more are running, some have to end before others start."""
        self._pacer.set_concurrency(concurrency)
        self._slow_checks.set_concurrency(concurrency)

    def set_targets(
        self,
        targets: Iterable[Target],
        *,
        added_by_reload: bool,
        used_by: Mapping[TargetKey, str] = MappingProxyType({}),
    ) -> None:
        """Probe exactly these targets from now on; a target with the same key keeps its state.

        `used_by` names the nodes that use each target, for the log. Does not call `on_change`,
        because the caller publishes a new snapshot anyway.
        """
        wanted = {target.key: target for target in targets}
        for key in self._watched.keys() - wanted.keys():
            self._forget(key)
        now = self._clock()
        fresh = new_state(now, added_by_reload)
        starts = 0
        for key, target in wanted.items():
            watched = self._watched.get(key)
            if watched is None:
                added = self._watched[key] = watch(target, used_by.get(key, ""), fresh, now)
                self._healths[key] = health(added.state)
            else:
                watched.used_by = used_by.get(key, "")
                if watched.target == target:
                    continue
                self._pacer.give_up(key)
                self._slow_checks.stop(key)
                watched.retarget(target, now)
                self._healths[key] = health(watched.state)
            at = now + starts % _SPREAD_STARTS * _SPREAD_SECONDS
            self._slow_checks.start(key, at)
            if is_probed(target):
                self._pacer.plan(key, at, urgent=watched is None)
                starts += 1
        if self._timer is None:
            self._pulse = StallDetector(now)
            self._arm()

    def _forget(self, key: TargetKey) -> None:
        self._pacer.give_up(key)
        self._slow_checks.stop(key)
        self._warned.pop(key, None)
        for reason in self._watched[key].failed_by:
            del self.failures[key, reason]
        del self._watched[key], self._healths[key]

    def restore(self, states: Mapping[TargetKey, TargetState]) -> None:
        """Set the states from before a restart, for targets without a verdict."""
        for key, state in states.items():
            watched = self._watched.get(key)
            if watched is None:
                continue
            if watched.state.verdict is Verdict.UNKNOWN or not is_probed(watched.target):
                watched.state = configured(state, watched.target.settings, self._clock())
                self._healths[key] = health(watched.state)

    def probe_now(self, key: TargetKey) -> None:
        """Probe a target now, because another server saw it fail.

        A target that has already failed here keeps its schedule: a second probe right after the
        first failure would not be an independent confirmation.
        """
        watched = self._watched.get(key)
        if watched is None or not is_probed(watched.target) or watched.state.failures:
            return
        if watched.state.verdict is not Verdict.DOWN:
            self._hurried.add(key)
            self._pacer.plan(key, self._clock(), urgent=True)

    async def close(self) -> None:
        """Stop all probes and wait until their connections are closed."""
        self._disarm()
        await asyncio.gather(self._pacer.close(), self._slow_checks.close())

    # --- running one probe and applying its result ----------------------------------------------

    async def _probe(self, run: Run) -> None:
        watched = self._watched[run.key]
        watched.quiet_since += run.waited_seconds
        was_down = watched.state.fast_verdict is Verdict.DOWN
        counted: ProbeResult | None = None

        def on_verdict(result: ProbeResult) -> None:
            nonlocal counted
            run.may_overlap = False
            if not run.given_up and self._take(run, watched, result):
                counted = watched.state.last

        helo = watched.target.settings.helo or self._host_name.text
        result = await self._prober(watched.target, helo=helo, on_verdict=on_verdict)
        if counted is not None and watched.state.last is counted:
            # The result was counted before QUIT. Update its timings to include QUIT, without
            # counting it again.
            watched.state = replace(
                watched.state, last=counted.measured(result.seconds, counted.tls)
            )
            if watched.state.successes and CheckKind.TRANSACTION in watched.state.slow:
                is_returning = was_down and watched.state.successes == 1
                self._slow_checks.note_fast_success(run.key, was_down=is_returning)

    def _ended(self, run: Run, error: BaseException | None) -> None:
        watched = self._watched[run.key]
        if error is not None:
            logger.error("event=probe_error %s", watched.words, exc_info=error)
        if self._pacer.is_running(run.key) or (
            watched.state.failures and self._pacer.is_overlapping(run.key)
        ):
            # Another probe of this target is still running, and will schedule the next one.
            return
        now = self._clock()
        settings = watched.target.settings
        pace = next_interval_seconds(watched.state, settings)
        at = run.started + pace
        is_confirming = watched.state.failures and watched.state.fast_verdict is not Verdict.DOWN
        if run.key in self._hurried and not is_confirming:
            # Cluster peers triggered this probe, so all servers now probe this target at the same
            # time. Move the next probe by a random amount: staggered probes detect the next failure
            # sooner.
            self._hurried.discard(run.key)
            at -= pace * self._random.random()
        if at > now:
            earliest = max(now, at - pace * _JITTER)
            at = self._pacer.agenda.place(earliest, at, self._random.random())
        self._pacer.plan(run.key, max(at, now), urgent=pace < settings.interval_seconds)

    def _take(self, run: Run, watched: WatchedTarget, result: ProbeResult) -> bool:
        """Apply a probe result to the target's state; return False if it was discarded."""
        key, now = run.key, self._clock()
        if logger.isEnabledFor(logging.DEBUG):
            logger.debug("event=probe %s %s", watched.words, describe_result(result))
        is_late = self._pulse.is_late(now) or now <= run.excused_until
        if watched.excuses_lateness(now, is_late=excuses(result) and is_late):
            self.voided += 1
            self._tally.add("event=probe_void", watched.words)
            return False
        watched.quiet_since = now
        result = watched.judged(result, now, self._passed)
        if result.ok:
            watched.passed_probe_started = max(watched.passed_probe_started, run.started)
        else:
            self._count(key, watched, result.reason)
            if run.started < watched.passed_probe_started:
                # Discard this failure, because a probe that started later has already passed.
                return False
        before = watched.state.last
        if result.reason is Reason.LOCAL and (before is None or before.reason is not Reason.LOCAL):
            self._tally.add(f"event=probe_local {describe_result(result)}", watched.words)
        state = step(watched.state, result, now, watched.target.settings)
        news = is_news(watched.state, state)
        self._enter(key, watched, state)
        if news:
            self._on_news(key, state)
        if state.slowdown is not None or key in self._warned:
            self._log_warnings(key, watched)
        return True

    def _take_slow(self, key: TargetKey, kind: CheckKind, outcome: Outcome) -> None:
        """Count one outcome of a transaction, agent or command check."""
        watched, result = self._watched[key], outcome.result
        if logger.isEnabledFor(logging.DEBUG):
            logger.debug("event=probe %s kind=%s %s", watched.words, kind, describe_result(result))
        if result.reason.is_failure:
            self._count(key, watched, result.reason)
        before = watched.state
        state = step_slow(before, kind, outcome, self._clock(), watched.target.settings)
        self._enter(key, watched, state)
        # Also report a slow check's first result at once, because server startup waits for it.
        if is_news(before, state) or before.awaits_slow_check != state.awaits_slow_check:
            self._on_news(key, state)
        self._log_warnings(key, watched)

    def _log_warnings(self, key: TargetKey, watched: WatchedTarget) -> None:
        """Log each health check warning of a target that has just appeared or cleared."""
        if watched.state.fast_verdict is Verdict.DOWN:
            return
        warnings = {(each.check, each.caution): each for each in cautions(watched.state)}
        logged = self._warned.pop(key, set())
        for new in warnings.keys() - logged:
            logger.warning(
                "event=check_warning %s %s", watched.words, describe_warning(warnings[new])
            )
        for kind, caution in logged - warnings.keys():
            logger.info(
                "event=check_warning_over %s kind=%s warning=%s", watched.words, kind, caution
            )
        if warnings:
            self._warned[key] = set(warnings)

    def _count(self, key: TargetKey, watched: WatchedTarget, reason: Reason) -> None:
        self.failures[key, reason] = self.failures.get((key, reason), 0) + 1
        if reason not in watched.failed_by:
            watched.failed_by += (reason,)

    def _enter(self, key: TargetKey, watched: WatchedTarget, state: TargetState) -> None:
        """Store a target's new state, and report what has changed."""
        before, watched.state = watched.state, state
        left_or_joined = "" if not (before.fits or state.fits) else describe_fits(before, state)
        effective = health(state)
        if left_or_joined or effective is not self._healths[key]:
            self._healths[key] = effective
            self._on_change(key, state)
        if state.verdict is not before.verdict:
            level = logging.INFO if state.verdict is Verdict.UP else logging.WARNING
            change = describe_change(before, state)
            logger.log(level, "event=target_state %s %s", watched.words, change)
        if left_or_joined:
            logger.warning("event=target_fits %s %s", watched.words, left_or_joined)
        if state.last is not None and state.last.tlsa:
            _log_tlsa(watched, state.last)

    # --- periodic checks for event loop stalls and expired states -------------------------------

    def _arm(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(BEAT_SECONDS, self._beat)

    def _disarm(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _beat(self) -> None:
        # Run the periodic supervision from a timer instead of a task, so that it never depends on
        # the probes.
        self._arm()
        now = self._clock()
        stall = self._pulse.beat(now)
        if stall >= _EXCUSED_STALL_SECONDS:
            self._excuse(stall, now)
        if not stall:
            self._overlap_overdue(now)
        if now >= self._sweep_at:
            self._sweep_at = now + _POLL_SECONDS
            self._sweep_targets(now)
            if not any(is_probed(watched.target) for watched in self._watched.values()):
                # Stop the timer while there is nothing to probe, to save CPU.
                self._disarm()

    def _overlap_overdue(self, now: float) -> None:
        for run in self._pacer.running:
            if run.given_up or not run.may_overlap:
                continue
            if self._watched[run.key].is_overdue(now - run.started):
                self._pacer.overlap(run)

    def _excuse(self, stall: float, now: float) -> None:
        """Deduct an event loop stall from the age of all verdicts and running probes."""
        logger.warning("event=stalled seconds=%.3f", stall)
        for watched in self._watched.values():
            watched.excuse(stall, now)
        for run in self._pacer.running:
            run.started = min(now, run.started + stall)
            # Keep discarding timeouts for a while: the loop must first work off its backlog.
            run.excused_until = now + stall

    def _sweep_targets(self, now: float) -> None:
        for event, count, example in self._tally.take():
            logger.warning("%s probes=%d %s", event, count, example)
        self._give_up_hung(now)
        agenda = self._pacer.agenda
        stuck = []
        self.blind = sum(watched.is_blind(now) for watched in self._watched.values())
        for key, watched in self._watched.items():
            if (lapsed := watched.lapsed(now)) is not None:
                self._enter(key, watched, lapsed)
            if watched.is_stuck(now) and watched.is_stuck(now - agenda.waiting_seconds(key, now)):
                stuck.append(key)
        self.stuck = tuple(stuck)
        behind = agenda.behind_seconds(now)
        if behind > _BEHIND_SECONDS and now >= self._log_behind_at:
            self._log_behind_at = now + _LOG_AGAIN_SECONDS
            logger.warning(
                "event=probes_behind seconds=%.1f concurrency=%d", behind, self._pacer.concurrency
            )

    def _give_up_hung(self, now: float) -> None:
        for run in self._pacer.running:
            seconds = now - run.started
            if not run.given_up and self._watched[run.key].is_hung(seconds):
                words = self._watched[run.key].words
                logger.error("event=probe_hung seconds=%.1f %s", seconds, words)
                self._pacer.give_up(run.key)
                self._pacer.plan(run.key, now)


def _log_tlsa(watched: WatchedTarget, result: ProbeResult) -> None:
    """Log when a certificate starts or stops matching TLSA; `dane: warn` changes no state."""
    hosts = tuple(host for host, matching in result.tlsa if not matching)
    if hosts != watched.tlsa_mismatches:
        watched.tlsa_mismatches = hosts
        if hosts:
            logger.warning("event=tlsa_mismatch %s hosts=%s", watched.words, ",".join(hosts))
        else:
            logger.info("event=tlsa_match %s", watched.words)
