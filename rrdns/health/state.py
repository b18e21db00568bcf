"""The state machine of one target: results in, verdicts out.

Pure functions over a frozen value. Times are arguments, in seconds of one monotonic clock. The
package `prober/` produces the results, and `selection/` decides what a verdict means for DNS.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from rrdns.health.slowdown import Slowdown, next_slowdown, slowed_seconds
from rrdns.model.targets import (
    Caution,
    Check,
    CheckKind,
    Dane,
    Health,
    ProbeResult,
    ProbeSettings,
    Reason,
    Sample,
    Verdict,
)

# The most replies that a probe waits for after the greeting, counting the fallback to HELO and the
# TLS handshake. Must match `smtp/steps.py`, which is in the same layer and cannot be imported.
_REPLIES = {
    Check.NONE: 0,
    Check.TCP: 0,
    Check.BANNER: 0,
    Check.EHLO: 2,
    Check.STARTTLS: 5,
    Check.RCPT: 4,
}
_INTERVALS_BEFORE_LAPSE = 3
# While a node rate-limits the probes, its health state stays valid for this much longer: the rate
# limit's window (usually a minute) plus one backed-off check interval.
_RATE_LIMIT_SECONDS = 90.0


@dataclass(frozen=True, slots=True)
class CertificateMatches:
    """Counts consecutive certificate matches or mismatches for one host (name and TLSA records).

    `is_out` means that the target is removed from this host's DNS answers.
    """

    matches: int = 0
    mismatches: int = 0
    is_out: bool = False


@dataclass(frozen=True, slots=True)
class CheckState:
    """The state of a transaction, agent or command check; `combined.py` has the transitions.

    `failure` is the result that holds the check down, and is None for any other verdict.
    """

    verdict: Verdict = Verdict.UNKNOWN
    successes: int = 0
    failures: int = 0
    failure: ProbeResult | None = None
    last: ProbeResult | None = None
    last_at: float | None = None
    caution: Caution | None = None
    caution_text: str = ""
    slowdown: Slowdown | None = None


@dataclass(frozen=True, slots=True)
class TargetState:
    """The state of one target.

    - `verdict` combines all checks.
    - `since` is when the verdict last changed.
    - `slow` has the states of the transaction, agent and command checks.
    - `fast` is the fast check's own verdict if that differs from `verdict`.
    - `refused_samples` are the test messages that the target has ever refused.
    - `added_by_reload` is true from the reload that added the target until its first verdict.
    - `fits` has the certificate matches by host, where `verify` or `dane: require` applies.

    These fields describe the fast check only:

    - `successes` and `failures` count consecutive results. One of them is always 0.
    - `last` is the latest result, even if it is a local error. `last_at` is its time.
    - `renewed_at` is the time of the latest result that counted. It is None before the first
      result, and after the verdict has expired.
    """

    verdict: Verdict
    since: float
    successes: int = 0
    failures: int = 0
    last: ProbeResult | None = None
    last_at: float | None = None
    added_by_reload: bool = False
    renewed_at: float | None = None
    fits: Mapping[str, CertificateMatches] = field(default_factory=dict)
    slowdown: Slowdown | None = None
    fast: Verdict | None = None
    refused_samples: frozenset[Sample] = frozenset()
    slow: Mapping[CheckKind, CheckState] = field(default_factory=dict)

    @property
    def fast_verdict(self) -> Verdict:
        """The verdict of the fast check alone."""
        return self.fast or self.verdict

    @property
    def awaits_slow_check(self) -> bool:
        """Whether a slow check has no first result yet, or is confirming its first failure."""
        return any(
            check.verdict is Verdict.UNKNOWN and (check.last is None or check.failures)
            for check in self.slow.values()
        )

    @property
    def unfit(self) -> frozenset[str]:
        """The hosts whose DNS answers exclude the target because of a certificate mismatch."""
        return frozenset(host for host, fit in self.fits.items() if fit.is_out)


def new_state(now: float, added_by_reload: bool = False) -> TargetState:
    """Return the initial state of a target."""
    return TargetState(Verdict.UNKNOWN, now, added_by_reload=added_by_reload)


def unprobed_state(now: float) -> TargetState:
    """Return the state of a target with the check ``none``: its fast check always counts as up."""
    return TargetState(Verdict.UP, now)


def step(
    state: TargetState, result: ProbeResult, now: float, settings: ProbeSettings
) -> TargetState:
    """Return the state after one more result; docs/health.md has all transitions.

    From unknown, one success makes a target up. `rise` consecutive successes bring up a target that
    is down, and `fall` consecutive failures take any target down. A local error (reason `local`) is
    stored as the last result and changes nothing else. A rate limit also slows the probes.

    A certificate that is not valid for a host affects only that host: `fall` consecutive mismatches
    remove the target from the host's answers, and `rise` matches restore it.
    """
    if result.reason is Reason.LOCAL:
        return replace(state, last=result, last_at=now)
    slowdown = next_slowdown(state.slowdown, result, now, settings.interval_seconds)
    if result.reason is Reason.RATE_LIMITED:
        # Clear `added_by_reload`, or a new target would stay out of DNS for as long as the rate
        # limit lasts.
        state = replace(state, last=result, last_at=now, slowdown=slowdown, added_by_reload=False)
        return with_fast_verdict(state, state.fast_verdict, now)
    passed = result.ok or result.is_unfit
    # Call the constructor instead of `dataclasses.replace`, which takes twice as long: this code
    # runs for every probe.
    state = TargetState(
        verdict=state.verdict,
        since=state.since,
        successes=state.successes + 1 if passed else 0,
        failures=0 if passed else state.failures + 1,
        last=result,
        last_at=now,
        added_by_reload=state.added_by_reload,
        renewed_at=now,
        fits=_fits(state.fits, result, settings) if passed else state.fits,
        slowdown=slowdown,
        fast=state.fast,
        refused_samples=state.refused_samples,
        slow=state.slow,
    )
    return with_fast_verdict(state, _verdict(state, settings), now)


def _fits(
    before: Mapping[str, CertificateMatches], result: ProbeResult, settings: ProbeSettings
) -> Mapping[str, CertificateMatches]:
    validity = dict(result.verified)
    if settings.dane is Dane.REQUIRE:
        # Without `verify`, a probe result may omit some host names. Those hosts keep their previous
        # certificate state.
        validity = validity or dict.fromkeys(before)
        for host, records in result.tlsa:
            validity[host] = bool(records) and validity.get(host) is not False
    fits = {}
    for host, is_valid in validity.items():
        fit = before.get(host, CertificateMatches())
        if is_valid is None:
            fits[host] = fit
        elif is_valid:
            matches = fit.matches + 1
            fits[host] = CertificateMatches(matches, 0, fit.is_out and matches < settings.rise)
        else:
            mismatches = fit.mismatches + 1
            fits[host] = CertificateMatches(
                0, mismatches, fit.is_out or mismatches >= settings.fall
            )
    return fits


def _verdict(state: TargetState, settings: ProbeSettings) -> Verdict:
    if state.failures >= settings.fall:
        return Verdict.DOWN
    needed = settings.rise if state.fast_verdict is Verdict.DOWN else 1
    if state.successes >= needed:
        return Verdict.UP
    return state.fast_verdict


def with_fast_verdict(state: TargetState, fast: Verdict, now: float) -> TargetState:
    """Return the state with this verdict of the fast check, combined with the slow checks."""
    verdict = fast
    if fast is Verdict.UP and state.added_by_reload and state.awaits_slow_check:
        verdict = Verdict.UNKNOWN
    for check in state.slow.values():
        if check.verdict is Verdict.DOWN:
            verdict = Verdict.DOWN
    differing = None if fast is verdict else fast
    if verdict is not state.verdict:
        return replace(state, verdict=verdict, fast=differing, since=now, added_by_reload=False)
    return state if differing is state.fast else replace(state, fast=differing)


def lapse(state: TargetState, now: float, settings: ProbeSettings) -> TargetState:
    """Return the state, with the fast check's verdict set to unknown if its result is too old."""
    holds_seconds = lapse_seconds(settings) + (_RATE_LIMIT_SECONDS if state.slowdown else 0.0)
    if state.renewed_at is None or now - state.renewed_at <= holds_seconds:
        return state
    # Reset the counters: results from before such a long gap are not consecutive with the next.
    state = replace(state, successes=0, failures=0, renewed_at=None, fits={})
    return with_fast_verdict(state, Verdict.UNKNOWN, now)


def lapse_seconds(settings: ProbeSettings) -> float:
    """Return how long a state is valid without a new result: all probe timeouts + 3 intervals."""
    seconds = settings.connect_timeout_seconds
    seconds += _INTERVALS_BEFORE_LAPSE * settings.interval_seconds
    if settings.check is not Check.TCP:
        seconds += settings.banner_timeout_seconds
    return seconds + _REPLIES[settings.check] * settings.command_timeout_seconds


def next_interval_seconds(state: TargetState, settings: ProbeSettings) -> float:
    """Return the time from this probe's start to the next one's, before jitter.

    The fast interval applies while a change is being confirmed. That is the case when recent
    results contradict the verdict, or when probes fail and there is no verdict yet.
    """
    confirming = state.successes if state.fast_verdict is Verdict.DOWN else state.failures
    confirming += sum(fit.matches if fit.is_out else fit.mismatches for fit in state.fits.values())
    if confirming and not (state.last and state.last.reason is Reason.RATE_LIMITED):
        return settings.fast_interval_seconds
    return slowed_seconds(settings.interval_seconds, state.slowdown)


# A lookup table for speed: every publish and metrics scrape calls `health` for all targets.
_HEALTHS = {verdict: Health(verdict.value) for verdict in Verdict}


def health(state: TargetState) -> Health:
    """Return the health that decides whether the target is in DNS answers, ignoring overrides."""
    if state.verdict is Verdict.UNKNOWN and state.added_by_reload:
        return Health.PENDING
    return _HEALTHS[state.verdict]
