"""What must hold at every moment of a run through the real scheduler, with one name server.

Each function gets the phases of the run, and yields the violations.
"""

import itertools
import re

from rrdns.model.targets import Caution
from simulation import fleet_properties as fleet
from simulation.network import TRANSACTION_SECONDS
from simulation.properties import Violation

SERVER = "ns1"
# The times of docs/health.md.
_REMOVAL_SECONDS = {"off": 3.5, "greets-421": 3.5, "hung": 13.0, "stalls": 45.0} | dict.fromkeys(
    ("defers", "defers-450", "bounces-rcpt", "bounces-data", "dead-filter", "dead-scanner"), 35.0
)
_SHARED_STALL_SECONDS = 135.0
_RETURN_SECONDS = 4.0
_HANGING = {"hung", "greets-late", "stalls"}
# fail2ban's defaults, and the reply codes that its filter for Postfix counts.
_BAN_AT, _FIND_SECONDS, _COUNTED = 5, 600.0, re.compile(r"5..|45[04]")


def a_majority_never_leaves(phases):
    """6. An unchanged majority is not removed even for a moment."""
    disturbed = set()
    for phase in phases:
        for node in fleet.unchanged_majority(phase.world, SERVER):
            first, *later = (each.is_healthy(SERVER, node) for each in phase.moments)
            if first and not all(later) and node.number not in disturbed:
                yield Violation("6", "one of an unchanged majority leaves DNS", node)
        # A probe that hangs fails after the fault has ended.
        disturbed = {node.number for node in phase.world.nodes if node.names & _HANGING}


def harm_never_enters(phases):
    """10. A harmful node that is new, or back from an outage, is not returned even for a moment."""
    for phase in filter(lambda each: "samples" in each.world.setup.has, phases):
        world, first = phase.world, phase.moments[0]
        for node in world.nodes if fleet.has_witness(world, SERVER) else ():
            is_known = fleet.has_changed(world, SERVER, node)
            is_known = is_known or fleet.is_unproved(world, SERVER, node)
            if not is_known or first.is_healthy(SERVER, node):
                continue
            if any(each.is_healthy(SERVER, node) for each in phase.moments):
                yield Violation("10", "a harmful node enters DNS", node)


def removals_are_in_time(phases):
    """10. Nodes that break are out in the documented time, however many they are."""
    for before, phase in itertools.pairwise(phases):
        name, working = phase.event.name, before.moments[-1].returned(SERVER)
        nodes = [each for each in phase.world.nodes if each.number in working]
        if name not in _REMOVAL_SECONDS or all(each.names for each in nodes):
            continue
        broken = [each for each in nodes if each.names == {name} and phase.event.concerns(each)]
        is_shared = name == "stalls" and len(broken) > 1
        seconds = _SHARED_STALL_SECONDS if is_shared else _REMOVAL_SECONDS[name]
        for node, moment in itertools.product(broken, phase.from_second(seconds)):
            if node.proved and moment.is_healthy(SERVER, node):
                yield Violation("10", f"{name}: not out within {seconds} s", node)


def returns_are_in_time(phases):
    """10. After its first outage a working node is back in time, even if its check cannot tell."""
    for index, phase in enumerate(phases):
        earlier = {each.event.name for each in phases[:index]}
        if phase.event.name != "end-off" or earlier - {"rebuild", "off", "greylisted", "limited"}:
            continue
        seconds = _RETURN_SECONDS + 3 * TRANSACTION_SECONDS * ("samples" in phase.world.setup.has)
        for node, moment in itertools.product(phase.world.nodes, phase.from_second(seconds)):
            # The return waits for the test messages, which a slow filter delays.
            is_due = node.works and phase.event.concerns(node) and "slow-filter" not in node.names
            if is_due and node.number not in moment.returned(SERVER):
                yield Violation("10", f"not back within {seconds} s", node)


def fail2ban_bans_nobody(phases):
    """9. No node gets five refusals of the postmaster in ten minutes, over all its addresses."""
    refused_at = {}
    for phase in filter(lambda each: "default" in each.world.setup.has, phases):
        if phase.event.name == "rebuild":
            # A server that has lost its state cannot count on.
            refused_at.clear()
        for at, target, reply in phase.replies:
            if reply.phase == "rcpt" and _COUNTED.fullmatch(str(reply.code)):
                node = phase.world.node_at(target.address)
                times = refused_at.setdefault((node.number, target.family), [])
                times.append(at)
                if len(times) >= _BAN_AT and at - times[-_BAN_AT] < _FIND_SECONDS:
                    yield Violation("9", "fail2ban bans the name server", node)


def reports_are_true(phases):
    """9. A node has sent each refusal in the status at the time shown."""
    sent_at = {}
    for phase in phases:
        for at, target, reply in phase.replies:
            sent_at.setdefault((target.address, reply.code), []).append(at)
        for moment in phase.moments[0], phase.moments[-1]:
            for address, code, shown_at in moment.reported_refusals(SERVER):
                if not any(abs(shown_at - at) < 2 for at in sent_at[address, code]):
                    node = phase.world.node_at(address)
                    yield Violation("9", "a reply is reported with a wrong time", node)
        yield from fleet.reports_about_others_are_true(phase.moments[-1], SERVER)


def shared_delays_are_true(phases):
    """9. If a warning says that other nodes have been slow too, one has."""
    slow = set()
    for phase in phases:
        slow |= {one.number for one in phase.world.nodes if one.names & {"stalls", "slow-filter"}}
        for node in phase.world.nodes:
            cautions = {each.caution for _, each in phase.moments[-1].state(SERVER, node).warnings}
            if Caution.SLOW in cautions and slow <= {node.number}:
                yield Violation("9", "no other node has been slow", node)


PROPERTIES = (
    a_majority_never_leaves,
    harm_never_enters,
    removals_are_in_time,
    returns_are_in_time,
    fail2ban_bans_nobody,
    reports_are_true,
    shared_delays_are_true,
)


def violations(phases):
    """Return a line for each kind of violation."""
    found = (each for find in PROPERTIES for each in find(phases))
    return sorted({f"property {each.property}: {each.text}" for each in found})
