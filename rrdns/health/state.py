"""The state machine of one target: results in, verdicts out.

Pure functions over a frozen value. Times are arguments, in seconds of one monotonic clock. The room
`prober/` makes the results, and `selection/` decides what a verdict means for the answers.
"""

from collections.abc import Mapping
from dataclasses import field, replace

from rrdns.model.dataclasses import dataclass
from rrdns.model.targets import (
    Check,
    Dane,
    Health,
    ProbeResult,
    ProbeSettings,
    Reason,
    Verdict,
)

# How many replies a probe may wait for after the greeting, with the fallback to HELO and the TLS
# handshake. The steps are in `smtp/`, which stands on the same floor.
_REPLIES = {
    Check.NONE: 0,
    Check.TCP: 0,
    Check.BANNER: 0,
    Check.EHLO: 2,
    Check.STARTTLS: 5,
    Check.RCPT: 4,
}
_INTERVALS_BEFORE_LAPSE = 3


@dataclass(frozen=True, slots=True)
class Fit:
    """How a target's certificates fit one host (name, TLSA records), in results in a row.

    `is_out`: the target has left the answers of this host.
    """

    matches: int = 0
    mismatches: int = 0
    is_out: bool = False


@dataclass(frozen=True, slots=True)
class TargetState:
    """The state of one target.

    `since` is when the verdict last changed; `successes` and `failures` count results in a row (one
    of them is 0); `last` and `last_at` are the latest result and its time, local trouble included;
    `renewed_at` is the time of the latest result that counted, None before one and after a lapse.
    `added_by_reload` holds until the first verdict. `fits` is by host, where `verify` or
    `dane: require` applies.
    """

    verdict: Verdict
    since: float
    successes: int = 0
    failures: int = 0
    last: ProbeResult | None = None
    last_at: float | None = None
    added_by_reload: bool = False
    renewed_at: float | None = None
    fits: Mapping[str, Fit] = field(default_factory=dict)

    @property
    def unfit(self) -> frozenset[str]:
        """The hosts whose answers the target has left for its certificate."""
        return frozenset(host for host, fit in self.fits.items() if fit.is_out)


def new_state(now: float, added_by_reload: bool = False) -> TargetState:
    """Return the initial state of a target."""
    return TargetState(Verdict.UNKNOWN, now, added_by_reload=added_by_reload)


def unprobed_state(now: float) -> TargetState:
    """Return the state of a target with the check ``none``: it always counts as up."""
    return TargetState(Verdict.UP, now)


def step(
    state: TargetState, result: ProbeResult, now: float, settings: ProbeSettings
) -> TargetState:
    """Return the state after one more result; docs/health.md has all transitions.

    From unknown, one success makes a target up. `rise` successes in a row bring a target up that is
    down, and `fall` failures in a row take any target down. Trouble of this machine (the reason
    `local`) becomes the last result and changes nothing else.

    A certificate that is not valid for a host counts for that host alone: after
    `fall` of them in a row the target leaves its answers, after `rise` matches it is back.
    """
    if result.reason is Reason.LOCAL:
        return replace(state, last=result, last_at=now)
    passed = result.ok or result.is_unfit
    state = replace(
        state,
        successes=state.successes + 1 if passed else 0,
        failures=0 if passed else state.failures + 1,
        last=result,
        last_at=now,
        renewed_at=now,
        fits=_fits(state.fits, result, settings) if passed else state.fits,
    )
    return _judged(state, _verdict(state, settings), now)


def _fits(
    before: Mapping[str, Fit], result: ProbeResult, settings: ProbeSettings
) -> Mapping[str, Fit]:
    validity = dict(result.verified)
    if settings.dane is Dane.REQUIRE:
        # A result lists all hosts only with `verify`. Hosts that it omits keep their state.
        validity = validity or dict.fromkeys(before)
        for host, records in result.tlsa:
            validity[host] = bool(records) and validity.get(host) is not False
    found = {}
    for host, is_valid in validity.items():
        fit = before.get(host, Fit())
        if is_valid is None:
            found[host] = fit
        elif is_valid:
            matches = fit.matches + 1
            found[host] = Fit(matches, 0, fit.is_out and matches < settings.rise)
        else:
            mismatches = fit.mismatches + 1
            found[host] = Fit(0, mismatches, fit.is_out or mismatches >= settings.fall)
    return found


def _verdict(state: TargetState, settings: ProbeSettings) -> Verdict:
    if state.failures >= settings.fall:
        return Verdict.DOWN
    needed = settings.rise if state.verdict is Verdict.DOWN else 1
    if state.successes >= needed:
        return Verdict.UP
    return state.verdict


def _judged(state: TargetState, verdict: Verdict, now: float) -> TargetState:
    if verdict is state.verdict:
        return state
    return replace(state, verdict=verdict, since=now, added_by_reload=False)


def lapse(state: TargetState, now: float, settings: ProbeSettings) -> TargetState:
    """Return the state; its verdict becomes unknown if it is too old."""
    if state.renewed_at is None or now - state.renewed_at <= lapse_seconds(settings):
        return state
    # The results before such a long pause say nothing about those after it.
    state = replace(state, successes=0, failures=0, renewed_at=None, fits={})
    return _judged(state, Verdict.UNKNOWN, now)


def lapse_seconds(settings: ProbeSettings) -> float:
    """Return how long a verdict holds without a result: all timeouts of a probe and 3 intervals."""
    seconds = settings.connect_timeout_seconds
    seconds += _INTERVALS_BEFORE_LAPSE * settings.interval_seconds
    if settings.check is not Check.TCP:
        seconds += settings.banner_timeout_seconds
    return seconds + _REPLIES[settings.check] * settings.command_timeout_seconds


def next_interval_seconds(state: TargetState, settings: ProbeSettings) -> float:
    """Return the time from this probe's start to the next one's, before jitter.

    It is the fast interval while a change is being confirmed: results contradict the verdict, or
    fail while there is none.
    """
    confirming = state.successes if state.verdict is Verdict.DOWN else state.failures
    confirming += sum(fit.matches if fit.is_out else fit.mismatches for fit in state.fits.values())
    return settings.fast_interval_seconds if confirming else settings.interval_seconds


# Each publish and each scrape asks for that of all targets.
_HEALTHS = {verdict: Health(verdict.value) for verdict in Verdict}


def health(state: TargetState) -> Health:
    """Return the state that selection uses, without overrides."""
    if state.verdict is Verdict.UNKNOWN and state.added_by_reload:
        return Health.PENDING
    return _HEALTHS[state.verdict]
