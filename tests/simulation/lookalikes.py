"""The worlds that give the checks the same replies as another world, in which the truth differs.

No rule can be right in both, so each row names the side that rrdns takes. A violation that no row
explains fails the simulation. docs/health.md has the same rows for operators.
"""

from collections.abc import Callable
from typing import NamedTuple

from simulation.conditions import HARM, POLICIES, REFUSED, SILENT, SLOW, WORKING, replies_of
from simulation.setups import tier_of


class Lookalike(NamedTuple):
    """One row. `example` is a setup and a sequence that leads to this world.

    `explains` gets the world, and the node that rrdns has misjudged.
    """

    world: str
    looks_like: str
    side: str
    example: str
    explains: Callable


def _meets(world, node, *names):
    """Return whether the checks of every server meet one of these conditions on a node."""
    return all(node.met_by(server).intersection(names) for server in world.setup.servers)


def _has_witness(world):
    """Return whether some server can see a node pass the whole transaction check."""
    return any(
        node.met_by(server) <= {"no-scanner", "agent-blocked", "agent-drain", "stuck-queue"}
        for node in world.nodes
        for server in world.setup.servers
    )


def _new_policy(world, node):
    # If all working nodes are removed in this way, the host fails open with the others.
    working = [node] if node.works else [each for each in world.nodes if each.works]
    is_new = node.works or "no-postmaster" not in world.setup.at_first
    return is_new and bool(working) and all("no-postmaster" in each.names for each in working)


def _never_accepted(world, node):
    is_unknown = not node.known_to or "no-postmaster" in node.names
    return "default" in world.setup.has and "bounces-rcpt" in node.names and is_unknown


def _behind_a_policy(world, node):
    def is_hidden(one):
        # A filter that rejects everything for SPF does not show its dead scanner.
        policies = (*POLICIES, "spf") if "dead-scanner" in one.names else POLICIES
        return not one.works and _meets(world, one, *policies)

    is_second_choice = node.disturbs("ns1") or tier_of(world.setup, node.number) > 1
    is_displaced = node.works and is_second_choice and any(map(is_hidden, world.nodes))
    return is_hidden(node) or is_displaced


def _no_witness(world, node):
    bounces = "bounces-rcpt" if "default" in world.setup.has else "bounces-data"
    return bounces in node.names and not _has_witness(world)


def _never_filtered(world, node):
    if "after-queue" in node.names:
        return "dead-filter" in node.names
    has_dead_filter = "dead-filter" in node.names and not _has_witness(world)
    return not node.known_to and (has_dead_filter or "dead-scanner" in node.names)


def _first_seen_rejecting(_, node):
    return node.works and "after-queue" in node.names and node.was_first_seen_rejecting


def _first_fault(node):
    """Return the first reply to the checks that a working node would not give, or ""."""
    replies = replies_of(node.met_by("ns1"))
    return next((replies[step] for step in WORKING if replies[step] != WORKING[step]), "")


def _minority(world, node):
    faults = [_first_fault(each) for each in world.nodes if each.is_in_service]
    reachable = [fault for fault in faults if fault != REFUSED]
    if "banned" in node.names:
        return node.works and 2 * (faults.count(SILENT) + faults.count(SLOW)) >= len(faults)
    is_minority = 2 * sum(fault.startswith("5") for fault in reachable) <= len(reachable)
    return node.works and _meets(world, node, "listed", "spf") and is_minority


def _filler(world, node):
    is_rejecting = node.names & {"bounces-rcpt", "bounces-data", "listed", "spf"}
    return world.setup.min_healthy > 1 and node.effect in HARM and is_rejecting


# fmt: off
LOOKALIKES = (
    Lookalike("A working node begins to refuse the postmaster.",
              "it bounces all mail", "removed, until `node reset`",
              "default no-postmaster:1", _new_policy),
    Lookalike("Default check: a node that never accepted the postmaster bounces mail.",
              "Exim as it is shipped", "kept",
              "default-exim bounces-rcpt:1", _never_accepted),
    Lookalike("A node breaks while it greylists, limits or refuses a check by policy.",
              "it works", "kept",
              "samples greylisted:1 dead-filter:1", _behind_a_policy),
    Lookalike("A node bounces the control or the postmaster, and there is no witness.",
              "the sender fails SPF, or is on a block list", "kept, and reported",
              "two-nodes banned:1 bounces-data:2", _no_witness),
    Lookalike("A node's scanner, or without a witness its filter, is dead from the start.",
              "it has no scanner, or filters after the queue", "kept, with a warning",
              "samples add-dead-scanner", _never_filtered),
    Lookalike("An after-queue node with samples rejects everything at first, and is repaired.",
              "the sender failed SPF, and the filter has died", "removed, until `node reset`",
              "after-queue bounces-data:1 rebuild@ns1 repair", _first_seen_rejecting),
    Lookalike("Nothing passes, and the working nodes refuse the checks in a way that most do not.",
              "they bounce mail, or are off beside nodes that greet late", "left out; mail waits",
              "samples defers:all listed:1 end-defers:1", _minority),
    Lookalike("Too few nodes pass for `min_healthy`, and a harmful one rejects the checks.",
              "the name server is on its block list", "returned, as configured",
              "min-healthy bounces-rcpt:all end-bounces-rcpt:1", _filler),
)
# fmt: on


def explanation(world, violation):
    """Return the world of the first row that explains a violation, or None.

    No row excuses a restart that changes the answers, a vote, or a false claim of filtering.
    """
    if violation.is_avoidable:
        return None
    return next((row.world for row in LOOKALIKES if row.explains(world, violation.node)), None)
