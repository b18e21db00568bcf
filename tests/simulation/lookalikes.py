"""The worlds that give the checks the same replies as another world, in which the truth differs.

No rule can be right in both, so each row names the side that rrdns takes. A violation that no row
explains fails the simulation. docs/health.md tells operators of these.
"""

from collections.abc import Callable
from typing import NamedTuple

from simulation.conditions import HARM


class Lookalike(NamedTuple):
    """`explains` gets the world, the misjudged node, and the number of the broken property."""

    world: str
    looks_like: str
    side: str
    explains: Callable


def _all_meet(world, node, *names):
    """Return whether the checks of every server meet one of these conditions on a node."""
    return all(node.met_by(server).intersection(names) for server in world.setup.servers)


def _has_witness(world, node):
    return any(
        other is not node and other.works and not other.disturbs(server)
        for other in world.nodes
        for server in world.setup.servers
    )


def _begins_to_refuse_the_postmaster(world, node, broken):
    return node.works and "no-postmaster" in node.names


def _never_accepted_the_postmaster(world, node, broken):
    is_unknown = not node.known_to or "no-postmaster" in node.names
    return "default" in world.setup.has and "bounces-rcpt" in node.names and is_unknown


def _breaks_behind_a_policy(world, node, broken):
    policies = "greylisted", "limited", "no-null-sender", "slow-rcpt"
    return not node.works and _all_meet(world, node, *policies)


def _never_seen_filtering(world, node, broken):
    has_dead_filter = "dead-filter" in node.names and not _has_witness(world, node)
    is_unproved = not node.known_to and (has_dead_filter or "dead-scanner" in node.names)
    return is_unproved or {"after-queue", "dead-filter"} <= node.names


LOOKALIKES = tuple(
    Lookalike(f.__name__, "", "", f)
    for f in (
        _begins_to_refuse_the_postmaster,
        _never_accepted_the_postmaster,
        _breaks_behind_a_policy,
        _never_seen_filtering,
    )
)


def explanation(world, violation):
    """Return the world of the first row that explains a violation, or None."""
    rows = (row for row in LOOKALIKES if row.explains(world, violation.node, violation.property))
    return next((row.world for row in rows), None)
