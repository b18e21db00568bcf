"""The scheduler's record of one target: its state, and the timing of its fast check.

Times are arguments, in seconds of one monotonic clock.
"""

from dataclasses import dataclass, field, replace
from typing import Final

from rrdns.health.check_state import valid_seconds
from rrdns.health.events import describe_target
from rrdns.health.slowdown import slowed_seconds
from rrdns.health.state import TargetState, configured, expired, with_fast
from rrdns.model.hosts import OWN_ADDRESS
from rrdns.model.targets import Caution, Check, CheckKind, ProbeResult, Reason, Target, Verdict

# A probe counts as hung when it runs this much longer than a verdict is valid. By then all its
# deadlines have passed, including that of QUIT.
_HUNG_SECONDS: Final = 5.0
# Results are discarded because of event loop stalls for at most this long; then they count again.
_VOID_SECONDS: Final = 10.0
_STARVED_SECONDS: Final = 2.0
# To recover, a down target must greet within this fraction of the timeout. Otherwise a node whose
# greeting takes about as long as the timeout would flap.
_RETURN_SHARE: Final = 0.95
# A probe is overdue after this fraction of `fast_interval`. The margin covers the timer's delay, so
# that the second probe still starts within `fast_interval`.
_OVERDUE_SHARE: Final = 0.8

# The start time of the latest passing check, by address family: True for IPv6, False for IPv4.
Passed = dict[bool, float]


def place_of(target: Target, used_by: str) -> str:
    """Return the first node and role that use a target, as ``NODE/ROLE``, or else its address."""
    place = used_by.partition(",")[0]
    # As in selection, an address that is listed directly on a host is a node of its own.
    return place if place and place.partition("/")[2] != OWN_ADDRESS else target.address


def node_of(target: Target, used_by: str) -> str:
    """Return the name of the first node that uses a target, or else its address."""
    return place_of(target, used_by).partition("/")[0]


@dataclass(slots=True, eq=False)
class WatchedTarget:
    """A target, the nodes that use it (as log text), and its state.

    - `addresses` counts the addresses that its node has in the same family.
    - `adopted_at` is when its checks began with their present settings.
    - `quiet_since` is the time of the last probe result, moved forward by any time spent queued.
    - `void_since` is when event loop stalls began to cause results to be discarded.
    - `refused_since` is when the local firewall began to reject the probes.
    - `passed_probe_started` is the start time of the latest passing probe.
    - `transaction_started` is the start time of the latest transaction, if it still counts.
    - `tlsa_mismatches` (host names) and `warned` are what the log has last reported.
    """

    target: Target
    used_by: str
    state: TargetState
    quiet_since: float
    addresses: int = 1
    adopted_at: float = float("-inf")
    void_since: float | None = None
    refused_since: float | None = None
    passed_probe_started: float = float("-inf")
    transaction_started: float | None = None
    tlsa_mismatches: tuple[str, ...] = ()
    warned: set[tuple[CheckKind, Caution]] = field(default_factory=set)

    @property
    def words(self) -> str:
        """The text for this target in the log."""
        return describe_target(self.target, self.used_by)

    @property
    def node(self) -> str:
        """The name of the target's node."""
        return node_of(self.target, self.used_by)

    def adopt(self, target: Target, now: float) -> None:
        """Switch to a target's new settings."""
        state, kind = configured(self.state, target.settings, now), CheckKind.TRANSACTION
        if target.settings.transaction not in (None, self.target.settings.transaction):
            # Comparisons must wait for this node's reply to the new check.
            check = replace(state.checks[kind], last=None)
            state = replace(state, checks={**state.checks, kind: check})
        self.target, self.state = target, state
        self.adopted_at = self.quiet_since = now

    def aged(self, now: float) -> TargetState:
        """Return the state, without the fast check's verdict if that has expired.

        A verdict from before a reload or a restart may be older than the present settings allow.
        It lasts until the checks have had the time to renew it, or a hanging node would return.
        """
        settings = self.target.settings
        is_early = now - self.adopted_at <= valid_seconds(settings)
        return self.state if is_early else expired(self.state, now, settings)

    def is_overdue(self, probing_seconds: float) -> bool:
        """Return whether a probe is so much slower than the last one that a second should start.

        If the node hangs, the second probe confirms the timeout without another full wait.
        """
        fast, settings = self.state.fast, self.target.settings
        late_seconds = probing_seconds - settings.fast_interval_seconds * _OVERDUE_SHARE
        if late_seconds <= 0 or settings.fall == 1 or fast.last is None or fast.slowdown:
            return False
        is_up = fast.verdict is Verdict.UP and fast.last.ok
        return is_up and late_seconds > sum(fast.last.seconds.values())

    def judged(self, result: ProbeResult, now: float, passed: Passed) -> ProbeResult:
        """Return the result, reclassified if necessary; record a success in `passed`.

        A rejection by the local firewall is a local error while it affects every node. If other
        nodes pass, it means that this node is unreachable: kube-proxy rejects connections to a
        service without endpoints. A down target whose greeting only just beats the timeout gets a
        timeout.
        """
        is_ipv6 = ":" in self.target.probed
        if not result.is_firewalled:
            self.refused_since = None
            if result.ok:
                passed[is_ipv6] = now - sum(result.seconds.values())
                if self._greets_too_late_to_return(result):
                    text = "the greeting is still too slow: it almost timed out"
                    return replace(
                        result, reason=Reason.TIMEOUT, phase="banner", code=None, text=text
                    )
            return result
        if self.refused_since is None:
            self.refused_since = now
        is_alone = passed.get(is_ipv6, self.refused_since) > self.refused_since
        return replace(result, reason=Reason.UNREACHABLE) if is_alone else result

    def _greets_too_late_to_return(self, result: ProbeResult) -> bool:
        limit = self.target.settings.banner_timeout_seconds * _RETURN_SHARE
        return self.state.fast.verdict is Verdict.DOWN and result.seconds.get("banner", 0) > limit

    def excuses_lateness(self, now: float, *, is_late: bool) -> bool:
        """Return whether to discard a result because the event loop was stalled.

        If the loop is late for too long, results count again, because there are no better ones.
        """
        if not is_late:
            self.void_since = None
            return False
        if self.void_since is None:
            self.void_since = now
        return now - self.void_since <= _VOID_SECONDS

    def is_starved(self, now: float) -> bool:
        """Return whether results have been discarded for seconds because of event loop stalls."""
        return self.void_since is not None and now - self.void_since > _STARVED_SECONDS

    def is_stuck(self, now: float) -> bool:
        """Return whether there has been no probe result for longer than a verdict is valid."""
        overdue_seconds = now - self.quiet_since - valid_seconds(self.target.settings)
        if self.state.fast.slowdown is not None:
            interval = self.target.settings.interval_seconds
            overdue_seconds -= slowed_seconds(interval, self.state.fast.slowdown)
        return overdue_seconds > 0 and self.target.settings.check is not Check.NONE

    def is_hung(self, probing_seconds: float) -> bool:
        """Return whether a probe has been running for longer than all its deadlines allow."""
        return probing_seconds > valid_seconds(self.target.settings) + _HUNG_SECONDS

    def excuse(self, stall_seconds: float, now: float) -> None:
        """Deduct an event loop stall from the age of the verdict and of the last result."""
        self.quiet_since = min(now, self.quiet_since + stall_seconds)
        if (fast := self.state.fast).renewed_at is not None:
            renewed_at = min(now, fast.renewed_at + stall_seconds)
            self.state = with_fast(self.state, replace(fast, renewed_at=renewed_at))
