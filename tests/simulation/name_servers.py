"""The name servers of a world: the real checks, states, votes and answers, with a quick schedule.

Two things make it quick enough for many thousands of sequences. A check runs ever less often while
nothing happens, and a step that has been computed before is looked up. `scheduled.py` shows that
the real scheduler gives the same results.
"""

import asyncio
import heapq
import json
from dataclasses import replace
from functools import cache, cached_property
from pathlib import Path
from unittest.mock import patch

from support.worlds.views import make_view

from rrdns.features.cluster import quorum
from rrdns.health import state as health
from rrdns.health.fleet import Fleet
from rrdns.health.witnesses import Undecided, compare
from rrdns.model.rrtypes import AAAA, A
from rrdns.model.targets import CheckKind, Family, Override, Reason, Verdict
from rrdns.prober.transaction_check import check_transaction
from rrdns.selection.snapshot import make_snapshot
from rrdns.status.entries import status
from rrdns.status.headline import headline
from rrdns.store import verdicts
from simulation.setups import configuration

# Long enough for flap damping, the backoff after rate limits, and the postmaster's pause to end.
SETTLE_SECONDS = 1800.0
QUICK_SECONDS = 10.0
_LONGEST_PACE_SECONDS = 300.0
_FIRST_RUN_SECONDS = {CheckKind.FAST: 0.0, CheckKind.AGENT: 0.0, CheckKind.TRANSACTION: 2.0}


class Moment:
    """A world, and what its servers know at the time `now`. It does not change once it is built.

    `states` and `outages` (see `quorum.outvoted_outages`) are keyed by server, and then by target.
    """

    def __init__(self, world, now, states, outages):
        self.world, self.now, self._headlines = world, now, {}
        self.states = {server: dict(states.get(server, {})) for server in world.setup.servers}
        self.outages = {server: dict(outages.get(server, {})) for server in world.setup.servers}

    def targets(self, server):
        """Return the targets of each node, by its number."""
        return configuration(self.world.setup, len(self.world.nodes), server)[2]

    def state(self, server, node):
        """Return the state of a node's first address."""
        return self.states[server][self.targets(server)[node.number][0].key]

    def is_healthy(self, server, node):
        """Return whether a server's own checks let a node be in DNS, without failing open."""
        return self.state(server, node).assessment.counts_as_healthy

    def world_after(self, event):
        admitted = [
            node.number
            for node in self.world.nodes
            for server in self.states
            if node.is_new and self.is_healthy(server, node)
        ]
        return self.world.admitting(admitted).after(event)

    def own(self, server):
        return {key: state.assessment for key, state in self.states[server].items()}

    def decided(self, server):
        """Return the assessments that count on a server: in a cluster, after the vote."""
        if len(self.states) == 1:
            return self.own(server)
        votes, details, damped = {}, {}, {}
        for name in self.states:
            own = self.own(name)
            votes[name], details[name] = quorum.ballot(own)
            damped[name] = {key for key in own if own[key].is_damped}
        return quorum.pooled(self.own(server), votes, damped, "majority", details)

    def outvoted(self):
        """Yield each server and target that has just returned from an outvoted outage."""
        for server, outages in self.outages.items() if len(self.states) > 1 else ():
            for key in quorum.outvoted_outages(outages, self.own(server), self.decided(server)):
                yield server, key

    def _snapshot(self, server):
        drains = tuple(node.is_drained for node in self.world.nodes)
        return _snapshot(self.world.setup, drains, tuple(self.decided(server).items()))

    @cached_property
    def answers(self):
        """By server and family: for mx1 and mx2, each possible answer as a set of node numbers."""
        return {server: self._snapshot(server)[1] for server in self.states}

    def returned(self, server, family=Family.IPV4):
        return {n for host in self.answers[server][family] for answer in host for n in answer}

    def headline(self, server):
        if server not in self._headlines:
            view = self._view(server)
            self._headlines[server] = headline(status(view), view.unix_now)
        return self._headlines[server]

    def reported_refusals(self, server):
        """Yield the address, the reply code and the time of each refusal in the status."""
        view = self._view(server)
        for entry in status(view)["nodes"]:
            for check in entry["checks"].values():
                for result in filter(None, (check["last"], check["failure"])):
                    if (result["code"] or 0) >= 400:
                        yield entry["address"], result["code"], result["at"] - view.unix(0.0)

    def _view(self, server):
        config = configuration(self.world.setup, len(self.world.nodes))[0]
        snapshot = self._snapshot(server)[0]
        view = make_view(
            config=config, snapshot=snapshot, overrides=snapshot.overrides,
            saved_overrides=snapshot.overrides, monotonic_now=self.now,
        )  # fmt: skip
        return replace(view, states=self.states[server], assessments=snapshot.assessments)


@cache
def _snapshot(setup, drains, assessments):
    config, index, _ = configuration(setup, len(drains))
    overrides = {
        (f"n{number}", None): Override(Verdict.DOWN, 1.0)
        for number, is_drained in enumerate(drains, 1)
        if is_drained
    }
    snapshot = make_snapshot(config, dict(assessments), overrides=overrides, index=index)
    answers = {
        family: [
            {frozenset(address[-1] for address in variant) for variant in answer.variants}
            for answer in (snapshot.answers[host, rrtype] for host in index.hosts_by_name)
        ]
        for family, rrtype in ((Family.IPV4, A), (Family.IPV6, AAAA))
    }
    return snapshot, answers


def state_after(event, server, node, target, state, now):
    """Return a target's state after what an event does to its server; `state` may be None."""
    settings, is_ours = target.settings, event.server in (None, server)
    if state is None or (event.name == "rebuild" and is_ours):
        state = health.new_state(settings, now, is_pending=event.name.startswith("add"))
    elif event.name == "restart" and is_ours:
        state = _restarted(target, state, now)
    elif event.name == "upgrade" and is_ours:
        state = _restarted(target, state, now, targets=[])
    elif event.name == "reset" and event.concerns(node):
        state = health.reset(state, now, settings)
    override = Verdict.DOWN if node.is_drained else None
    return (
        state if state.override is override else health.overridden(state, override, now, settings)
    )


def _restarted(target, state, now, **replaced):
    disk, file = [], verdicts.VerdictFile(Path())
    with patch.multiple(
        verdicts,
        write_json=lambda _, document: disk.append(json.dumps(document)),
        restored=lambda _, make: make(json.loads(disk[0]) | replaced),
    ):
        file.save({target.key: state}, now, now)
        restored = file.restore(now, now)
    return health.carried_over(restored, [target], now, is_reload=False)[target.key]


class Simulator:
    """Moves from one moment to the next. Use one for each setup, in a `VirtualLoop`."""

    def __init__(self, network):
        self._network = network
        # Targets with the same past share one state object, so its identity serves as a key. Each
        # entry holds on to its state, so that no identity is used twice.
        self._after_event = {}
        self._after_check = {}
        self._after_result = {}
        self._fleets, self._awaited = {}, ()

    def happen(self, before, event):
        """Return the moment just after an event."""
        moment = Moment(before.world_after(event), before.now, before.states, before.outages)
        for server, states in moment.states.items():
            for node in moment.world.nodes:
                for target in moment.targets(server)[node.number]:
                    state = states.get(target.key)
                    is_concerned = event.server in (None, server), event.concerns(node)
                    key = id(state), moment.now, event.name, is_concerned, node.is_drained
                    if key not in self._after_event:
                        after = state_after(event, server, node, target, state, moment.now)
                        self._after_event[key] = after, state
                    states[target.key] = self._after_event[key][0]
        return moment

    async def wait(self, before, seconds):
        """Return the moment after the checks have run for so long."""
        world = before.world.settled() if seconds >= SETTLE_SECONDS else before.world
        moment = Moment(world, before.now + seconds, before.states, before.outages)
        self._network.world = world
        checks = [
            (server, target, kind, self._network.conditions(target))
            for server in moment.states
            for targets in moment.targets(server).values()
            for target in targets
            for kind in target.settings.intervals
        ]
        agenda = sorted((_FIRST_RUN_SECONDS[check[2]], n) for n, check in enumerate(checks))
        self._fleets = {server: (Fleet(), {}) for server in moment.states}
        while agenda[0][0] < seconds:
            elapsed, number = agenda[0]
            server, target, kind, conditions = checks[number]
            states, now = moment.states[server], before.now + elapsed
            old = states[target.key]
            known = self._after_check.get((id(old), kind, conditions, now))
            new, pace, _ = known or await self._check(moment, *checks[number], now, elapsed)
            states[target.key] = new
            if new.suspicion and kind is CheckKind.TRANSACTION:
                new, pace = self._compare(moment, server, target, now, elapsed)
                states[target.key] = new
            if new.assessment.verdict is not old.assessment.verdict:
                self._note_outvoted(moment, target.settings, now)
            heapq.heapreplace(agenda, (elapsed + pace, number))
            if self._awaited:
                hurried = {(server, each, kind) for each in self._awaited}
                soon, self._awaited = elapsed + health.COMPARE_SECONDS / 2, ()
                agenda = sorted(
                    (min(at, soon) if checks[n][:3] in hurried else at, n) for at, n in agenda
                )
        return moment

    def _fleet(self, moment, server):
        fleet, noted = self._fleets[server]
        for number, targets in moment.targets(server).items():
            for target in targets:
                if (state := moment.states[server][target.key]) is not noted.get(target.key):
                    noted[target.key] = state
                    fleet.note(f"n{number}", target, state)
        return fleet

    def _compare(self, moment, server, target, now, elapsed):
        """Return a suspect's new state, and the seconds until its next run."""
        state = moment.states[server][target.key]
        outcome = compare(target, state, self._fleet(moment, server), now)
        if isinstance(outcome, Undecided):
            self._awaited = outcome.awaited
            return state, health.COMPARE_SECONDS
        key = id(state), now, outcome.reason, outcome.missed, outcome.memory == state.memory
        if key not in self._after_result:
            kind = CheckKind.TRANSACTION
            self._after_result[key] = _stepped(state, target, kind, outcome, now, elapsed)
        return self._after_result[key][:2]

    def _note_outvoted(self, moment, settings, now):
        for server, key in list(moment.outvoted()):
            state = moment.states[server][key]
            after = health.outvoted(state, now, settings), state
            moment.states[server][key] = self._after_event.setdefault((id(state), now), after)[0]

    async def _check(self, moment, server, target, kind, conditions, now, elapsed):
        """Run one check; return the new state, the seconds until its next run, and the old one."""
        state, result = moment.states[server][target.key], None
        asyncio.get_running_loop().virtual.now = now
        if kind is CheckKind.FAST:
            result = await self._network.probe(target)
        elif kind is CheckKind.AGENT:
            result = await self._network.check_agent(target)
        elif state.is_reachable and not state.suspicion:
            result = await check_transaction(target, state, None, None)
        known, key = self._after_check, (id(state), kind, conditions, now)
        if result and result.reason is Reason.STALLS:
            # This result depends on the other nodes.
            result = await check_transaction(target, state, None, self._fleet(moment, server))
            known, key = self._after_result, (id(state), now, result.reason)
        if result and result.suspected:
            known[key] = health.suspected(state, result, now), None, state
        elif key not in known:
            known[key] = _stepped(state, target, kind, result, now, elapsed)
        return known[key]


def _stepped(state, target, kind, result, now, elapsed):
    settings = target.settings
    new = state if result is None else health.step(state, kind, result, now, settings)
    new = health.expired(new, now, settings) if new.fast.is_local else new
    pace = health.next_seconds(new, kind, settings)
    if not new.checks[kind].is_confirming:
        pace = max(pace, min(elapsed, _LONGEST_PACE_SECONDS))
    return new, pace, state
