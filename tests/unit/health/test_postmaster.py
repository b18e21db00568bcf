"""Tests how the default transaction check is judged, and how often it asks for the postmaster."""

import pytest
from support.smtp.fail2ban import Fail2ban

from rrdns.health.postmaster import asks_for_postmaster, judge_postmaster, judge_sender
from rrdns.health.state import new_state, next_seconds, overridden, reset, step
from rrdns.model.targets import (
    Caution,
    Check,
    CheckKind,
    ProbeResult,
    ProbeSettings,
    Reason,
    TransactionSettings,
    Verdict,
)

IMPLICIT = TransactionSettings(is_implicit=True)
SETTINGS = ProbeSettings(check=Check.NONE, transaction=IMPLICIT)
KIND = CheckKind.TRANSACTION
REPLIES = {
    "+": ProbeResult(Reason.OK, None, 250),
    "4": ProbeResult(Reason.BUSY, "rcpt", 451, "4.3.2 Internal server error"),
    "5": ProbeResult(Reason.REJECTED, "rcpt", 550, "Administrative prohibition"),
    "d": ProbeResult(Reason.BUSY, "rcpt", 450, "4.7.1 Client host rejected"),
    "p": ProbeResult(Reason.BUSY, "rcpt", 450, "4.3.2 Service currently unavailable"),
    "g": ProbeResult(Reason.GREYLISTED, "rcpt", 450, "Greylisted"),
    "l": ProbeResult(Reason.RATE_LIMITED, "rcpt", 451, "Too many recipients"),
    "s": ProbeResult(Reason.TIMEOUT, "rcpt"),
    "m": ProbeResult(Reason.BUSY, "mail", 451),
    "n": ProbeResult(Reason.REJECTED, "mail", 550, "No null sender"),
}
PASSED, REFUSES = (Reason.OK, None), (Reason.REFUSES_MAIL, None)


def run(letters, *, has_witness=False, addresses=1):
    """Run the check at its own pace; return the last state, and when RCPT TO was refused."""
    state, now, refused = new_state(SETTINGS, 0.0), 0.0, []
    for letter in letters:
        reply, check = REPLIES[letter], state.checks[KIND]
        if reply.phase == "mail":
            result = judge_sender(reply, IMPLICIT, state.memory)
        elif asks_for_postmaster(state.memory, check, now, addresses):
            result = judge_postmaster(reply, IMPLICIT, state.memory, now, addresses)
            refused += [now] * (not reply.ok)
        else:
            result = judge_sender(REPLIES["+"], IMPLICIT, state.memory)
        state = step(state, KIND, (has_witness and result.suspected) or result, now, SETTINGS)
        now += next_seconds(state, KIND, SETTINGS)
    return state, refused


@pytest.mark.parametrize(
    ("letters", "expected", "last_step"),
    [
        ("+", PASSED, "rcpt"),
        ("+4", REFUSES, None),
        ("m", REFUSES, None),
        ("4", (Reason.OK, Caution.INCONCLUSIVE), "mail"),
        ("44444", (Reason.OK, Caution.INCONCLUSIVE), "mail"),
        ("4+", PASSED, "rcpt"),
        ("4+4", REFUSES, None),
        ("+g", (Reason.OK, Caution.GREYLISTED), "mail"),
        ("+l", (Reason.RATE_LIMITED, None), None),
        ("+s", (Reason.INCONCLUSIVE, Caution.INCONCLUSIVE), None),
        ("5", PASSED, "mail"),
        ("+5", (Reason.OK, Caution.CONTROL_REJECTED), "mail"),
        ("+55555", (Reason.OK, Caution.CONTROL_REJECTED), "mail"),
        # A past block list entry does not switch the check off.
        ("+54", REFUSES, None),
        ("5" + "+" * 22 + "4", REFUSES, None),
        ("n", (Reason.INCONCLUSIVE, None), None),
        ("+n", (Reason.INCONCLUSIVE, Caution.INCONCLUSIVE), None),
        ("5n", (Reason.INCONCLUSIVE, Caution.INCONCLUSIVE), None),
    ],
)
def test_only_a_change_counts(letters, expected, last_step):
    last = run(letters)[0].checks[KIND].last
    assert (last.reason, last.warning and last.warning.caution) == expected
    assert [None, *last.tested][-1] == last_step


@pytest.mark.parametrize(
    ("letters", "verdict"),
    [
        ("55", Verdict.UP),
        ("+5", Verdict.UP),
        ("+55", Verdict.DOWN),
        ("+55++", Verdict.UP),
        # Neither the pause nor another failure in between returns the node.
        ("+555" + "5" * 20, Verdict.DOWN),
        ("+555mm555", Verdict.DOWN),
        ("+555" + "+" * 68, Verdict.UP),
    ],
)
def test_a_node_that_begins_to_reject_is_out_beside_a_witness(letters, verdict):
    assert run(letters, has_witness=True)[0].verdict is verdict


def test_a_rejection_is_over_when_the_node_greylists_instead():
    assert run("+555" + "g" * 70, has_witness=True)[0].verdict is Verdict.UP


@pytest.mark.parametrize("has_witness", [False, True])
@pytest.mark.parametrize("addresses", [1, 2, 4])
@pytest.mark.parametrize("letters", ["5", "4", "+5", "+g", "+d+", "d", "+5+", "+5mm"])
def test_fail2ban_does_not_ban(letters, addresses, has_witness):
    _, refused = run(
        letters[0] + ((letters[1:] or letters) * 500)[:500],
        has_witness=has_witness,
        addresses=addresses,
    )
    jail = Fail2ban()
    assert not any(jail.bans_after(at) for at in refused for _ in range(addresses))
    assert len(refused) >= 3


def test_a_deferral_that_fail2ban_ignores_is_retried_without_a_pause():
    assert run("+" + "4" * 20 + "++")[0].verdict is Verdict.UP
    assert run("+p+", addresses=4)[0].verdict is Verdict.UP


@pytest.mark.parametrize("addresses", [1, 2, 4])
def test_so_is_any_deferral_that_removes_the_node(addresses):
    assert run("+dddddd", addresses=addresses)[0].verdict is Verdict.DOWN
    assert run("+dddddd++", addresses=addresses)[0].verdict is Verdict.UP
    assert run("+dddddd++dd", addresses=addresses)[0].verdict is Verdict.DOWN


def test_a_repeated_refusal_keeps_its_time():
    state, refused = run("+555+++", has_witness=True)
    check = state.checks[KIND]
    assert check.last.is_repeated
    assert check.last.started_at == check.failed_at == refused[-1] < check.last_at


@pytest.mark.parametrize("addresses", [1, 2, 4])
def test_an_undrain_or_a_reset_ends_the_pause(addresses):
    def asks(state):
        return asks_for_postmaster(state.memory, state.checks[KIND], 100.0, addresses)

    state, _ = run("+555", has_witness=True, addresses=addresses)
    drained = overridden(state, Verdict.DOWN, 100.0, SETTINGS)
    assert not asks(state)
    assert not asks(drained)
    assert asks(overridden(drained, None, 100.0, SETTINGS))
    assert asks(reset(state, 100.0, SETTINGS))


def test_after_a_drain_the_default_check_needs_only_a_result():
    state, _ = run("+")
    for override in (Verdict.DOWN, None):
        state = overridden(state, override, 100.0, SETTINGS)
    assert state.assessment.is_pending
    result = judge_sender(REPLIES["n"], IMPLICIT, state.memory)
    assert step(state, KIND, result, 101.0, SETTINGS).assessment.counts_as_healthy
