"""What must hold when nodes differ from each other, or from their own past.

The checks have all that they need here, so no look-alike excuses a violation.
"""

import re

from rrdns.model.targets import Caution
from simulation.conditions import HARM, SAMPLES, Effect
from simulation.properties import Violation, is_sound
from simulation.setups import pool_of, tier_of


def _having(world, has):
    return [node for node in world.nodes if has(node)]


def _is_majority(world, server, step):
    """Return whether several nodes have always failed a step, and more than have ever passed it."""
    alike = _having(world, lambda one: one.always_fails(server, step) and not one.is_new)
    passed = _having(world, lambda one: (server, step) in one.passed)
    return len(alike) > max(1, len(passed))


def unchanged_majority(world, server):
    """Return the working nodes that fail only what they always have, as most nodes do."""

    def belongs(node):
        failed = node.seen_by(server, world.setup).failed
        return bool(failed) and all(
            node.always_fails(server, step) and _is_majority(world, server, step) for step in failed
        )

    return _having(world, lambda node: node.works and belongs(node))


def an_unchanged_majority_stays(moment, server):
    """6. Such nodes stay in DNS. If others pass the check, the status says that they differ."""
    world = moment.world
    majority = unchanged_majority(world, server)
    for node in majority:
        if not moment.is_healthy(server, node):
            yield Violation("6", "one of an unchanged majority is removed", node, True)
    untested = [node for node in majority if node.names in ({"spf"}, {"after-queue"})]
    if untested and any(node.works and not node.names for node in world.nodes):
        concerns = moment.headline(server).concerns
        if not any("the nodes differ" in concern.text for concern in concerns):
            yield Violation("6", "the status does not say that the nodes differ", untested[0], True)


def has_witness(world, server):
    """Return whether a node passes the whole transaction check, and its habits hide nothing."""
    return any(node.met_by(server) <= {"no-scanner"} for node in world.nodes)


def has_changed(world, server, node):
    """Return whether a node does harm, and the checks see it fail a step that it used to pass."""
    failed = node.seen_by(server, world.setup).failed
    return node.effect in HARM and any((server, step) in node.proved for step in failed)


def a_change_counts(moment, server):
    """7. However many nodes begin to do harm, they are removed while one node passes."""
    world = moment.world
    for node in world.nodes if has_witness(world, server) else ():
        if has_changed(world, server, node) and moment.is_healthy(server, node):
            yield Violation("7", "a node that has begun to do harm is kept", node, True)


def is_unproved(world, server, node):
    """Return whether a node is new, and accepts a sample that most of the others reject."""
    if not node.is_new:
        return False
    others = [each.seen_by(server, world.setup) for each in world.nodes if each != node]
    accepted = node.seen_by(server, world.setup).failed.intersection(SAMPLES)
    return any(2 * sum(name in each.passed for each in others) > len(others) for name in accepted)


def a_new_node_proves_itself(moment, server):
    """7. Such a node stays out."""
    for node in moment.world.nodes:
        if is_unproved(moment.world, server, node) and moment.is_healthy(server, node):
            yield Violation("7", "a new node accepts what most others reject", node, True)


def needless_nodes_stay_out(moment, server):
    """8. Dead, drained and backup nodes stay out while enough others are healthy."""
    world, setup = moment.world, moment.world.setup
    healthy = [
        pool_of(setup, node.number)
        for node in world.nodes
        if tier_of(setup, node.number) == 1
        and is_sound(world, node)
        and moment.is_healthy(server, node)
    ]
    for node in (world.nodes[number - 1] for number in moment.returned(server)):
        if healthy.count(pool_of(setup, node.number)) < setup.min_healthy:
            continue
        is_dead = node.effect is Effect.DELAYS and node.names & {"off", "hung", "greets-421"}
        is_drained = not node.is_in_service and (
            node.is_drained or "agent-blocked" not in node.names
        )
        if is_dead or is_drained or tier_of(setup, node.number) > 1:
            yield Violation("8", "a dead, drained or backup node is returned", node, True)


def reports_about_others_are_true(moment, server):
    """9. What a node's latest result says about the other nodes is true."""
    world = moment.world
    for node in world.nodes:
        state = moment.state(server, node)
        # The warning about slow nodes describes the past, which the timed properties judge.
        texts = [each.text for _, each in state.warnings if each.caution is not Caution.SLOW]
        texts += [check.last.text or "" for check in state.failed.values() if check.last]
        failed = node.seen_by(server, world.setup).failed
        for text in texts if failed else ():
            if "other node" in text and not _is_true(text, failed, world, server, node):
                yield Violation("9", "a report is wrong about the other nodes", node, True)


def _is_true(text, failed, world, server, node):
    others = [each for each in world.nodes if each != node]
    seen = [each.seen_by(server, world.setup) for each in others]
    if "no other node" in text:
        return not any(failed & each.passed for each in seen)
    if re.search("unlike the other|all other", text):
        return not any(failed <= each.failed for each in seen)
    if "another node has rejected" in text:
        return any(failed & each.passed_ever for each in others)
    raise AssertionError(f"the simulation cannot judge this claim: {text}")


PROPERTIES = (
    an_unchanged_majority_stays,
    a_change_counts,
    a_new_node_proves_itself,
    needless_nodes_stay_out,
    reports_about_others_are_true,
)
