"""Tests how a server detects its own network outage, in which nodes seem to fail one by one."""

from support.worlds.assessments import fast_state, fresh

from rrdns.health.isolation import (
    Blindness,
    RecoveryStage,
    RecoveryState,
    blindness,
    is_nothing_up,
    recovery_state,
)
from rrdns.health.state import TargetState
from rrdns.model.targets import Check, ProbeResult, ProbeSettings, Reason, Verdict

OK = ProbeResult(Reason.OK)
LATE = ProbeResult(Reason.TIMEOUT, "connect", seconds={"connect": 2.0})
ALONE = RecoveryState(RecoveryStage.ISOLATED, 100.0)


def up(at: float) -> TargetState:
    return fast_state(Verdict.UP, 0.0, last=OK, last_at=at)


def down(at: float) -> TargetState:
    return fast_state(Verdict.DOWN, 0.0, last=LATE, last_at=at)


def test_nothing_is_seen_until_a_check_passes() -> None:
    # The second node is still up only because its current check has not timed out yet.
    assert recovery_state(ALONE, [down(103.0), up(99.0)]) == ALONE


def test_a_failure_is_trusted_once_another_node_answers() -> None:
    dawn = recovery_state(ALONE, [down(102.0), up(101.0)])
    assert dawn == RecoveryState(RecoveryStage.RECOVERING, 101.0)
    # A failed check that began right after the network returned is not trusted: it may have lost
    # packets during the outage.
    assert recovery_state(dawn, [down(106.0), up(107.0)]) == dawn
    assert recovery_state(dawn, [down(106.1), up(107.0)]) == RecoveryState(
        RecoveryStage.NORMAL, 101.0
    )


def test_a_node_that_fails_for_the_first_time_is_checked_again() -> None:
    dawn = RecoveryState(RecoveryStage.RECOVERING, 101.0)
    doubted = fast_state(Verdict.UP, 0.0, failures=1, last=LATE, last_at=107.0)
    assert recovery_state(dawn, [up(107.0), doubted]) == dawn
    assert recovery_state(dawn, [up(107.0), up(99.0)]) == dawn
    assert recovery_state(dawn, [up(107.0), up(105.0)]).stage is RecoveryStage.NORMAL


def test_by_day_each_node_counts_for_itself() -> None:
    day = RecoveryState(RecoveryStage.NORMAL, 101.0)
    assert recovery_state(day, [down(104.0), up(101.0)]) == day


def test_after_an_outage_all_nodes_are_checked_first() -> None:
    night = recovery_state(RecoveryState(RecoveryStage.NORMAL, 101.0), [down(104.0), down(105.0)])
    assert night == RecoveryState(RecoveryStage.ISOLATED, 105.0)
    returning = fast_state(Verdict.DOWN, last=OK, last_at=107.0, successes=1)
    assert recovery_state(night, [up(106.0), returning]) == RecoveryState(
        RecoveryStage.RECOVERING, 106.0
    )
    assert (
        recovery_state(RecoveryState(RecoveryStage.RECOVERING, 106.0), [up(110.0), up(109.5)]).stage
        is RecoveryStage.NORMAL
    )


def test_targets_without_checks_are_ignored() -> None:
    assert is_nothing_up([down(1.0), fresh(0.0, settings=ProbeSettings(check=Check.NONE))])
    assert not is_nothing_up([down(1.0), up(1.0)])
    assert recovery_state(
        ALONE, [fresh(0.0, settings=ProbeSettings(check=Check.NONE))]
    ) == RecoveryState(RecoveryStage.ISOLATED, 0.0)
    # A target whose down state was restored after a restart, and was not checked since, does not
    # delay the recovery.
    restored = fast_state(Verdict.DOWN, 0.0)
    assert (
        recovery_state(RecoveryState(RecoveryStage.RECOVERING, 100.5), [up(104.0), restored]).stage
        is RecoveryStage.NORMAL
    )


def local(at: float, text: str | None = "no route") -> TargetState:
    return fast_state(Verdict.UP, 0.0, last=ProbeResult(Reason.LOCAL, text=text), last_at=at)


def test_a_server_is_blind_while_no_check_leaves_it() -> None:
    assert blindness(None, []) is None
    assert blindness(None, [fresh(1.0, settings=ProbeSettings(check=Check.NONE))]) is None
    assert blindness(None, [up(1.0), local(2.0)]) is None
    assert blindness(None, [down(1.0), local(2.0)]) is None
    blind = Blindness(2.0, "no route")
    assert blindness(None, [local(3.0), local(2.0), local(4.0, None)]) == blind
    # A timeout does not show that this server can run checks again, while another check still has a
    # local error. A passing check does.
    assert blindness(blind, [local(9.0), down(8.0)]) == blind
    assert blindness(blind, [down(9.0), down(8.0)]) is None
    assert blindness(blind, [local(9.0), up(8.0)]) is None


def test_a_certificate_that_misses_one_name_does_not_delay_the_recovery() -> None:
    result = ProbeResult(Reason.TLS, verified=(("mx1.test", True), ("mx2.test", False)))
    first, later = (fast_state(Verdict.UP, 0.0, last=result, last_at=at) for at in (101.0, 107.0))
    dawn = RecoveryState(RecoveryStage.RECOVERING, 101.0)
    assert recovery_state(ALONE, [down(102.0), first]) == dawn
    assert recovery_state(dawn, [down(107.0), up(107.0), later]).stage is RecoveryStage.NORMAL
