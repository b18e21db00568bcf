"""Decides whether a suspected failure is the node's, by comparing it with other nodes.

A node that rejects the control message or the postmaster, or accepts all samples, may be broken. Or
the check is at fault: its sender fails SPF, or the name server is on a block list. A *witness*
tells the two apart: it is another node that passes the same check at the same time.

Pure functions; `prober/transaction_check.py` sends the probes.
"""

import math
from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from rrdns.health.check_state import CheckState
from rrdns.health.state import TargetState
from rrdns.model.targets import (
    CONTROL,
    Caution,
    CheckKind,
    ProbeResult,
    Reason,
    Sample,
    Target,
    Verdict,
)

# One target of each other node and address family, with its state.
OtherNodes = Mapping[Target, TargetState]

_SUCCESSORS: Final = 12
_REJECTIONS: Final = (Caution.CONTROL_REJECTED, Caution.CONTROL_NEVER_ACCEPTED)


def is_witness(result: ProbeResult, failure: ProbeResult, suspect: TargetState) -> bool:
    """Return whether another node's result proves that a suspected failure is the suspect's own."""
    tested = set(result.tested)
    if failure.missed:
        return not tested.isdisjoint(failure.missed)
    if failure.phase == "rcpt":
        return "rcpt" in tested
    # A dead filter accepts the control too. So a node that rejects no sample is a witness only
    # against one that is not in DNS yet, or used to accept everything too, as after-queue nodes do.
    never_filtered = suspect.memory.control and not suspect.memory.refused
    needs_filter = not (never_filtered or suspect.assessment.is_pending)
    return CONTROL in tested and not (needs_filter and tested.isdisjoint(Sample))


def rejects_too(result: ProbeResult | None) -> bool:
    """Return whether another node rejects the control or the postmaster, and has no witness."""
    return bool(result and result.warning and result.warning.caution in _REJECTIONS)


def comparable(target: Target, others: OtherNodes) -> list[dict[Target, CheckState]]:
    """Return the transaction checks of the reachable nodes that have the same kind of check.

    They come in two groups. The target's own address family goes first, because block lists, SPF
    and reverse DNS judge the name server's IPv4 and IPv6 addresses separately.
    """
    same_family: dict[Target, CheckState] = {}
    other_family: dict[Target, CheckState] = {}
    for other, state in others.items():
        if _kind(other) == _kind(target) and state.fast.verdict is not Verdict.DOWN:
            group = same_family if other.family is target.family else other_family
            group[other] = state.checks[CheckKind.TRANSACTION]
    return [same_family, other_family]


def _kind(target: Target) -> tuple[bool, bool] | None:
    settings = target.settings.transaction
    return None if settings is None else (settings.is_implicit, bool(settings.samples))


def likely_witnesses(
    target: Target, state: TargetState, checks: Mapping[Target, CheckState], failure: ProbeResult
) -> list[Target]:
    """Return the nodes worth asking: those that passed last time, then those without a result.

    Each suspect asks its successors, so that no node gets the probes of all the others. Of these,
    the one that passed most recently is the least likely to have broken too. The default check
    keeps to their order, because fail2ban would count the refusals of several suspects together.
    """
    likely = [
        other
        for other, check in checks.items()
        if (is_witness(check.last, failure, state) if check.last else check.failure is None)
    ]
    likely.sort(key=lambda other: (other.address <= target.address, other.address))
    likely.sort(key=lambda other: checks[other].last is None)
    if failure.phase == "rcpt":
        return likely
    return sorted(likely[:_SUCCESSORS], key=lambda other: -(checks[other].last_at or -math.inf))


def without_witness(result: ProbeResult, check: CheckState, *, is_shared: bool) -> ProbeResult:
    """Return the result of a suspect for which no witness was found.

    An earlier comparison stands. A rejection is forgiven if another node shows it too, so that all
    nodes stay in DNS when a new DMARC record or a block list reaches them one by one.
    """
    failure = result.suspected
    assert failure is not None  # noqa: S101 - only a suspect is compared
    if failure.missed:
        # With `unfiltered: alert`, the earlier finding is a warning and no failure.
        stands = any(each and each.missed for each in (check.failure, check.last))
    elif check.failure is not None and check.failure.missed and result.by_memory:
        # A node that has begun to reject everything does not show that its filter is back.
        return replace(result, reason=Reason.INCONCLUSIVE, phase="message")
    else:
        earlier = check.failure
        stands = earlier is not None and earlier.phase == failure.phase and not earlier.missed
        stands = stands and not is_shared
    return replace(failure, by_memory=True) if stands else result
