"""Tests the scheduler's record of one target: expiry, event loop stalls and firewall errors."""

from dataclasses import replace

from support.worlds.assessments import fast_step, fresh

from rrdns.health.state import new_state, step
from rrdns.health.watched import Passed, WatchedTarget
from rrdns.model.targets import (
    Check,
    CheckKind,
    ProbeResult,
    ProbeSettings,
    Reason,
    Target,
    TransactionSettings,
    Verdict,
)

SETTINGS = ProbeSettings(check=Check.TCP, connect_timeout_seconds=2.0, interval_seconds=1.0)
HOLDS = 5.0


def up(now: float) -> WatchedTarget:
    watched = WatchedTarget(Target("192.0.2.1", SETTINGS), "words", fresh(now - 1), now - 1)
    watched.state = fast_step(watched.state, ProbeResult(Reason.OK), now, SETTINGS)
    watched.quiet_since = now
    return watched


def test_stuck_and_hung() -> None:
    watched = up(100)
    assert not watched.is_stuck(100 + HOLDS)
    assert watched.is_stuck(100.1 + HOLDS)
    assert not watched.is_hung(HOLDS + 5)
    assert watched.is_hung(HOLDS + 5.1)
    unprobed = WatchedTarget(
        Target("192.0.2.1", replace(SETTINGS, check=Check.NONE)),
        "",
        fresh(0, True, replace(SETTINGS, check=Check.NONE)),
        0,
    )
    assert unprobed.state.verdict is Verdict.UP
    assert not unprobed.is_stuck(1000)


def test_a_shorter_interval_does_not_expire_the_verdict() -> None:
    watched = up(100)
    watched.adopt(Target("192.0.2.1", replace(SETTINGS, interval_seconds=60.0)), 100)
    watched.adopt(Target("192.0.2.1", SETTINGS), 150)
    assert watched.aged(150 + HOLDS).verdict is Verdict.UP
    assert not watched.is_stuck(150 + HOLDS)
    assert watched.aged(150.1 + HOLDS).verdict is Verdict.UNKNOWN


def test_lateness_excuses_results_but_not_for_ever() -> None:
    watched = up(100)
    assert watched.excuses_lateness(100, is_late=True)
    assert not watched.is_starved(102)
    assert watched.excuses_lateness(110, is_late=True)
    assert watched.is_starved(102.1)
    # After ten seconds of stalls, results are no longer discarded, until one arrives without a
    # stall.
    assert not watched.excuses_lateness(110.1, is_late=True)
    assert not watched.excuses_lateness(115, is_late=True)
    assert not watched.excuses_lateness(116, is_late=False)
    assert not watched.is_starved(200)
    assert watched.excuses_lateness(117, is_late=True)


def test_new_settings_change_for_how_long_a_verdict_holds() -> None:
    watched = up(100)
    watched.target = Target("192.0.2.1", replace(SETTINGS, interval_seconds=2.0))
    assert not watched.is_stuck(103 + HOLDS)
    assert watched.is_stuck(103.1 + HOLDS)


def test_a_stall_is_excused_and_nothing_lies_in_the_future() -> None:
    watched = up(100)
    watched.excuse(50, 151)
    assert (watched.quiet_since, watched.state.fast.renewed_at) == (150, 150)
    watched.excuse(50, 160)
    assert (watched.quiet_since, watched.state.fast.renewed_at) == (160, 160)
    unknown = WatchedTarget(watched.target, "", fresh(100), 100)
    unknown.excuse(50, 151)
    assert (unknown.quiet_since, unknown.state.fast.renewed_at) == (150, None)


def test_an_address_that_a_host_lists_is_a_node_of_its_own() -> None:
    users = ("a/primary,b/primary", "mx1.example.com/address,mx2.example.com/address", "")
    nodes = [replace(up(0), used_by=each).node for each in users]
    assert nodes == ["a", "192.0.2.1", "192.0.2.1"]


def test_a_result_is_dropped_only_if_the_transaction_changes() -> None:
    kind, settings = CheckKind.TRANSACTION, ProbeSettings(transaction=TransactionSettings())
    state = step(new_state(settings, 0), kind, ProbeResult(Reason.OK), 0, settings)
    watched = WatchedTarget(Target("192.0.2.1", settings), "", state, 0)
    watched.adopt(Target("192.0.2.1", replace(settings, fall=3)), 1)
    assert watched.state.checks[kind].last is not None
    changed = replace(settings, transaction=TransactionSettings(sender="rrdns@example.com"))
    watched.adopt(Target("192.0.2.1", changed), 2)
    assert watched.state.checks[kind].last is None


def test_the_log_names_a_target_and_its_users() -> None:
    assert up(100).words == "address=192.0.2.1 port=25 check=tcp used_by=words"


def test_a_firewall_of_ours_that_lets_others_through_refuses_a_node_for_a_reason() -> None:
    refused, passed = ProbeResult(Reason.LOCAL, "connect", is_firewalled=True), Passed()
    one, other, far = up(100), up(100), up(100)
    far.target = Target("2001:db8::1", SETTINGS)
    slow = ProbeResult(Reason.OK, seconds={"connect": 0.5})

    def judged(watched: WatchedTarget, result: ProbeResult, now: float) -> Reason:
        return watched.judged(result, now, passed).reason

    assert judged(other, slow, 100) is Reason.OK
    # The refusal is a local error until another IPv4 node passes a check that began after the first
    # refusal.
    assert judged(one, refused, 101) is Reason.LOCAL
    assert judged(other, slow, 101.2) is Reason.OK
    assert judged(far, slow, 103) is Reason.OK
    assert judged(one, refused, 104) is Reason.LOCAL
    assert judged(other, slow, 104.2) is Reason.OK
    assert judged(one, refused, 107) is Reason.UNREACHABLE
    assert judged(other, refused, 107.2) is Reason.LOCAL
    assert judged(other, ProbeResult(Reason.BUSY, "greeting"), 108) is Reason.BUSY
    assert judged(one, slow, 110) is Reason.OK
    assert judged(one, refused, 113) is Reason.LOCAL
