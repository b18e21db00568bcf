"""Invariants of health states and address selection, for any check results and overrides."""

from collections.abc import Mapping
from math import ceil

from hypothesis import given
from hypothesis import strategies as st
from hypothesis.strategies import DrawFn
from support.worlds.assessments import Assessed, fast_step, fresh
from support.worlds.examples import for_examples
from support.worlds.strategies import configs, members, needs, overrides

from rrdns.health.check_state import valid_seconds
from rrdns.health.state import expired
from rrdns.model.assessment import Assessment
from rrdns.model.hosts import Host, Member, Selection
from rrdns.model.index import targets_of
from rrdns.model.names import from_text
from rrdns.model.settings import Config
from rrdns.model.targets import (
    Family,
    ProbeResult,
    ProbeSettings,
    Reason,
    TargetKey,
    Verdict,
)
from rrdns.selection.select import Overrides, select
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table
from rrdns.table.table import Table

RESULTS = {
    "+": ProbeResult(Reason.OK),
    "-": ProbeResult(Reason.TIMEOUT, "banner"),
    ".": ProbeResult(Reason.LOCAL, "connect"),
}


# --- health state transitions ---------------------------------------------------------------------


@given(st.text(alphabet="+-.z", max_size=120), st.integers(1, 5), st.integers(1, 5), st.booleans())
def test_flapping_makes_one_transition_for_each_fall_and_rise_at_most(
    history: str, fall: int, rise: int, added_by_reload: bool
) -> None:
    config = ProbeSettings(fall=fall, rise=rise)
    state, now = fresh(0.0, added_by_reload), 0.0
    since_transition = {"+": 0, "-": 0}
    for letter in history:
        # "z" in the history is a gap without check results, long enough for any state to expire.
        now += 2 * valid_seconds(config) if letter == "z" else 1.0
        before = state
        state = (
            expired(state, now, config)
            if letter == "z"
            else fast_step(state, RESULTS[letter], now, config)
        )
        if letter in since_transition:
            since_transition[letter] += 1
        if state.verdict is before.verdict:
            assert state.since == before.since
            continue
        assert state.since == now
        if state.verdict is Verdict.DOWN:
            assert since_transition["-"] >= fall
        elif before.verdict is Verdict.DOWN and state.verdict is Verdict.UP:
            assert since_transition["+"] >= rise
        elif state.verdict is Verdict.UNKNOWN:
            assert letter == "z"
        since_transition = {"+": 0, "-": 0}


@for_examples(
    st.text(alphabet="+-.z", max_size=60), st.integers(1, 4), st.integers(1, 4), few=15, many=200
)
def test_enough_results_in_a_row_decide_whatever_came_before(
    history: str, fall: int, rise: int
) -> None:
    config = ProbeSettings(fall=fall, rise=rise)
    for last, wanted in (("-" * fall, Assessed.DOWN), ("+" * rise, Assessed.UP)):
        state = fresh(0.0)
        for now, letter in enumerate(history.replace("z", "") + last):
            state = fast_step(state, RESULTS[letter], float(now), config)
        assert state.verdict is wanted.verdict


# --- selecting the addresses to return ------------------------------------------------------------


@st.composite
def worlds(draw: DrawFn) -> tuple[Host, Host | None, dict[TargetKey, Assessment], Overrides]:
    """Draw an MX host, an optional fallback host, health states and operator overrides."""
    fallback = draw(st.one_of(st.none(), st.builds(
        Host, st.just(from_text("mx3.test.")), members(), min_healthy=needs
    )))  # fmt: skip
    host = Host(
        from_text("mx1.test."),
        draw(members()),
        min_healthy=draw(needs),
        fallback=None if fallback is None else fallback.name,
    )
    keys = [one.target.key for one in (*host.members, *(fallback.members if fallback else ()))]
    assessments = {key: draw(st.sampled_from(Assessed.ALL)) for key in dict.fromkeys(keys)}
    return host, fallback, assessments, draw(overrides())


def _effective(
    member: Member, assessments: Mapping[TargetKey, Assessment], said: Overrides
) -> Assessment:
    for place in ((member.node, member.role), (member.node, None)):
        if place in said:
            return Assessment(said[place].state)
    return assessments[member.target.key]


def _addresses(members_of: list[Member]) -> set[str]:
    return {member.target.address for member in members_of}


class Written:
    """A naive reference implementation of the first three steps of `select`."""

    def __init__(self, assessments: Mapping[TargetKey, Assessment], said: Overrides) -> None:
        self.assessments, self.said = assessments, said

    def healthy(self, host: Host, family: Family) -> list[Member]:
        all_of_them = host.considered(family)
        good = (Assessed.UP, Assessed.UNKNOWN)
        pending = (Assessed.PENDING,)
        for wanted in (good, pending):
            these = [m for m in all_of_them if _effective(m, self.assessments, self.said) in wanted]
            if these:
                return these
        return []

    def need(self, host: Host, family: Family) -> int:
        count, wanted = len(host.considered(family)), host.min_healthy.value
        return max(
            1, min(count, ceil(count * wanted / 100) if host.min_healthy.percent else wanted)
        )

    def by_steps_1_and_2(self, host: Host, family: Family) -> set[str]:
        healthy, need = self.healthy(host, family), self.need(host, family)
        for tier in range(1, 101):
            of_tier = [m for m in healthy if m.tier == tier]
            if len(of_tier) >= need:
                return _addresses(of_tier)
        return _addresses(healthy) if len(healthy) >= need else set()

    def by_steps_1_to_3(self, host: Host, fallback: Host | None, family: Family) -> set[str]:
        own = self.by_steps_1_and_2(host, family)
        if fallback is None or not host.considered(family):
            return own
        spare = self.by_steps_1_and_2(fallback, family)
        is_unproved = self.among(host, own) == {Assessed.PENDING}
        if is_unproved and Assessed.UP in self.among(fallback, spare):
            return spare
        return own or spare

    def among(self, host: Host, addresses: set[str]) -> set[Assessment]:
        chosen = [m for m in host.members if m.target.address in addresses]
        return {_effective(m, self.assessments, self.said) for m in chosen}


@for_examples(worlds(), few=15, many=200)
def test_a_selection_matches_the_design(
    world: tuple[Host, Host | None, dict[TargetKey, Assessment], Overrides],
) -> None:
    """The last selection step, failing open, is covered by test_failing_open.py."""
    host, fallback, assessments, said = world
    written = Written(assessments, said)
    for family, selection in select(host, assessments, said, fallback).items():
        if reached := written.by_steps_1_to_3(host, fallback, family):
            assert _addresses(list(selection.selected)) == reached
            assert not selection.failopen
        else:
            assert selection.failopen == bool(selection.selected)
        assert selection.degraded == (
            bool(host.considered(family)) and not written.healthy(host, family)
        )
        _check_promises(selection, written.need(host, family))


def _check_promises(selection: Selection, need: int) -> None:
    up = [one for one in selection.choices if one.assessment in (Assessed.UP, Assessed.UNKNOWN)]
    for choice in (*selection.choices, *selection.stand_ins):
        assert choice.why
        if choice.selected and choice.assessment == Assessed.DOWN:
            # A failed address is returned only when failing open, and never while enough are up.
            assert selection.failopen
            assert len(up) < need
    assert selection.failopen <= bool(selection.selected)
    if selection.by_fallback:
        assert not any(choice.selected for choice in selection.choices)


@for_examples(worlds(), few=15, many=200)
def test_a_host_answers_in_at_least_one_family(
    world: tuple[Host, Host | None, dict[TargetKey, Assessment], Overrides],
) -> None:
    host, fallback, assessments, said = world
    selections = select(host, assessments, said, fallback)
    assert any(selection.selected for selection in selections.values())
    for family, selection in selections.items():
        if not host.considered(family):
            assert selection.selected == ()


@for_examples(worlds(), st.data(), few=15, many=200)
def test_better_health_never_removes_an_address(
    world: tuple[Host, Host | None, dict[TargetKey, Assessment], Overrides], data: st.DataObject
) -> None:
    host, fallback, assessments, said = world
    risen = data.draw(st.sampled_from(host.members))
    before = select(host, assessments, said, fallback)[risen.target.family]
    better = {**assessments, risen.target.key: Assessed.UP}
    after = select(host, better, said, fallback)[risen.target.family]
    # Skip pending addresses: the first check result ends the grace that let a new address, and
    # other pending ones, be returned.
    pending = _effective(risen, assessments, said) == Assessed.PENDING
    if risen in before.selected and not before.failopen and not pending:
        assert risen in after.selected


# --- publishing check results one by one or in a batch --------------------------------------------


def _after(config: Config, events: list[tuple[int, str]], said: Overrides, every: bool) -> Table:
    """Return the answer table after the check results, published after each one or only once."""
    keys = [target.key for target in targets_of(config)]
    states = {key: fresh(0.0) for key in keys}
    table = compile_table(make_snapshot(config, {}), 1)
    for count, (number, letter) in enumerate(events, start=1):
        states[keys[number]] = fast_step(
            states[keys[number]], RESULTS[letter], 1.0, ProbeSettings()
        )
        if every or count == len(events):
            assessments = {key: state.assessment for key, state in states.items()}
            snapshot = make_snapshot(config, assessments, overrides=said, previous=table.snapshot)
            table = compile_table(snapshot, 1, table)
    return table


@for_examples(st.data(), few=4, many=25)
def test_the_order_of_events_in_a_batch_does_not_matter(data: st.DataObject) -> None:
    config = data.draw(configs())
    said = data.draw(overrides())
    numbers = st.integers(0, max(0, len(targets_of(config)) - 1))
    results = st.tuples(numbers, st.sampled_from("++---."))
    events = data.draw(st.lists(results, max_size=16 if targets_of(config) else 0))
    # Shuffle the check results, but keep the order of those for the same address.
    waiting = {number: [one for one in events if one[0] == number] for number, _ in events}
    mixed = [waiting[number].pop(0) for number, _ in data.draw(st.permutations(events))]
    one, other = _after(config, events, said, every=True), _after(config, mixed, said, every=False)
    assert one.snapshot.answers == other.snapshot.answers
    assert one.names == other.names
    assert one.rotors == other.rotors
