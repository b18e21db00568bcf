"""The status, `doctor`, `undrain --wait` and the cluster vote agree about every target state."""

from dataclasses import replace

from hypothesis import strategies as st
from support.worlds.examples import for_examples
from support.worlds.views import MONOTONIC_NOW, UNIX_NOW, host, make_view, member

from rrdns.features.delegation.cli_deployment import node_result
from rrdns.features.delegation.report import Code, Finding, PassedCheck
from rrdns.features.peers.drain_rules import choices_of, doubts, why_not_back
from rrdns.health.damping import STEADY
from rrdns.health.state import new_state, overridden, step
from rrdns.model.targets import (
    AgentSettings,
    Caution,
    CheckKind,
    CheckWarning,
    CommandSettings,
    ProbeResult,
    Reason,
    TransactionSettings,
    Verdict,
)
from rrdns.prober.single_run import CheckRun
from rrdns.selection.snapshot import make_snapshot
from rrdns.status.concerns import Level
from rrdns.status.entries import status
from rrdns.status.headline import headline

CHECKS = {
    "transaction": TransactionSettings(),
    "agent": AgentSettings(),
    "command": CommandSettings(("check",)),
}
MEMBERS = [
    member(f"node{n}", "primary", f"192.0.2.{n}", damping=False, **CHECKS) for n in (1, 2, 3)
]
TARGET = MEMBERS[0].target


def warned(reason, caution, phase=None):
    return ProbeResult(reason, phase, warning=CheckWarning(caution, "a warning"))


PASSES = {kind: ProbeResult(Reason.OK, tested=(str(kind),)) for kind in CheckKind}
FAILURES = {
    CheckKind.FAST: [
        ProbeResult(Reason.UNREACHABLE, "connect"),
        ProbeResult(Reason.REJECTED, "banner", 554),
    ],
    CheckKind.TRANSACTION: [
        ProbeResult(Reason.REFUSES_MAIL, "mail", 451),
        ProbeResult(Reason.STALLS, "message"),
        ProbeResult(Reason.UNFILTERED, "message", 250, "accepted test spam"),
    ],
    CheckKind.AGENT: [ProbeResult(Reason.AGENT_DOWN)],
    CheckKind.COMMAND: [ProbeResult(Reason.COMMAND_FAILED)],
}
CANNOT_TELL = {
    CheckKind.FAST: [],
    CheckKind.TRANSACTION: [
        warned(Reason.GREYLISTED, Caution.GREYLISTED, "rcpt"),
        warned(Reason.INCONCLUSIVE, Caution.SLOW, "message"),
        warned(Reason.OK, Caution.NEVER_REFUSED),
        warned(Reason.OK, Caution.CONTROL_NEVER_ACCEPTED),
    ],
    CheckKind.AGENT: [warned(Reason.INCONCLUSIVE, Caution.AGENT_UNREACHABLE)],
    CheckKind.COMMAND: [warned(Reason.INCONCLUSIVE, Caution.INCONCLUSIVE)],
}


FAULTS = [(kind, each) for kind in CheckKind for each in (*FAILURES[kind], *CANNOT_TELL[kind])]
# A behaviour gives the result of each check: all pass, except for up to two.
behaviours = st.lists(st.sampled_from(FAULTS), max_size=2).map(lambda faults: PASSES | dict(faults))
# Each stage is a behaviour of the node for some rounds of checks, with or without a drain.
stages = st.lists(st.tuples(behaviours, st.integers(1, 4), st.booleans()), max_size=4)


def after_rounds(state, behaviour, rounds, now):
    for kind, result in [*behaviour.items()] * rounds:
        state = step(state, kind, result, now, TARGET.settings)
    return state


def readers(state):
    """Return the status's level and entry, and why `undrain --wait` would keep waiting."""
    healthy = after_rounds(new_state(TARGET.settings, 0.0), PASSES, 1, MONOTONIC_NOW)
    states = {each.target.key: healthy for each in MEMBERS} | {TARGET.key: state}
    view = make_view(host("mx1.example.com.", *MEMBERS), states=states)
    view = replace(view, snapshot=make_snapshot(view.config, view.assessments))
    document = status(view)
    [choice] = choices_of(view.snapshot, [("node1", None)])
    level = headline(document, UNIX_NOW).level
    return level, document["nodes"][0], why_not_back(choice, state, since=0.0)


@for_examples(stages, behaviours, st.integers(1, 4), few=100, many=300)
def test_all_readers_agree(history, behaviour, rounds):
    state = new_state(TARGET.settings, 0.0)
    for now, (earlier, count, is_drained) in enumerate([*history, (behaviour, rounds, False)], 1):
        if is_drained != state.is_drained:
            state = overridden(state, Verdict.DOWN if is_drained else None, now, TARGET.settings)
        state = after_rounds(state, earlier, count, now)
    # A flapping node draws a warning about its past, which the other readers do not judge.
    state = replace(state, flaps=STEADY)
    level, entry, objection = readers(state)
    vote = state.assessment.vote
    doctor = [node_result("node1", TARGET, CheckRun(*each, [])) for each in behaviour.items()]
    doctor_passes = all(isinstance(each, PassedCheck) for each in doctor)
    codes = {each.code for each in doctor if isinstance(each, Finding)}
    doctor_fails = bool(codes & {Code.NODE_UNREACHABLE, Code.NODE_CHECK_FAILED})
    is_back_without_doubt = objection is None and not list(doubts(state))

    # These hold at every moment, also while a change is being confirmed.
    assert (vote is Verdict.DOWN) == (entry["state"] == "down") == bool(entry["failed"])
    assert {str(kind) for kind in CheckKind if behaviour[kind].ok} >= set(entry["tested"])
    if objection is None:
        assert entry["in_rotation"]
        assert not doctor_fails
    if not entry["in_rotation"]:
        assert level > Level.OK
        assert vote is not Verdict.UP
        assert any(f"the {kind} check" in objection for kind in CheckKind)
    if is_back_without_doubt:
        assert (vote, level, doctor_passes) == (Verdict.UP, Level.OK, True)

    # Once each check has had time to confirm what it sees, the readers say exactly the same.
    if rounds >= TARGET.settings.rise:
        assert doctor_passes == (vote is Verdict.UP) == (level is Level.OK) == is_back_without_doubt
        assert vote is Verdict.DOWN or not doctor_fails
