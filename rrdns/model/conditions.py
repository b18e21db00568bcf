"""The condition of an address: the one value that every report reads.

It combines the assessment with what an operator and selection have decided. The status carries it,
so that the page, the commands, the alerts and the metrics need no health rules of their own.
"""

from collections.abc import Sequence
from enum import StrEnum

from rrdns.model.assessment import Assessment, Failure
from rrdns.model.hosts import Choice
from rrdns.model.targets import Override, Verdict


class Condition(StrEnum):
    """The state of an address; the value is its name in the status JSON.

    - UP: it passes its checks. A standby is up although it is not returned.
    - UNKNOWN: it has no verdict, and counts as healthy.
    - PENDING: it must pass its checks before it gets mail, after a drain or a reload.
    - DOWN: it fails a check.
    - OVERLOADED: it replies 421, but counts as usable because the other nodes are busy too.
    - HELD_OUT: flap damping keeps it out of DNS, although no check is down.
    - UNFIT: no check is down, but its certificate is valid for none of the hosts that use it.
    - DRAINED, FORCED_UP: an operator's override decides, whatever the checks show.
    - AGENT_DRAINED: its agent asks for a drain.
    """

    UP = "up"
    UNKNOWN = "unknown"
    PENDING = "pending"
    DOWN = "down"
    OVERLOADED = "overloaded"
    HELD_OUT = "held_out"
    UNFIT = "unfit"
    DRAINED = "drained"
    AGENT_DRAINED = "agent_drained"
    FORCED_UP = "forced_up"

    @property
    def is_drained(self) -> bool:
        """Whether an operator or the node's agent has taken the address out of DNS."""
        return self in (Condition.DRAINED, Condition.AGENT_DRAINED)

    @property
    def is_out(self) -> bool:
        """Whether the address has failed or is drained, so that it should get no mail."""
        return self.is_drained or self in (Condition.DOWN, Condition.UNFIT)

    @property
    def is_usable(self) -> bool:
        """Whether a host may return the address without failing open."""
        return self in (Condition.UP, Condition.UNKNOWN, Condition.OVERLOADED, Condition.FORCED_UP)


def condition(
    assessment: Assessment, override: Override | None = None, choices: Sequence[Choice] = ()
) -> Condition:
    """Return the condition of an address.

    `choices` are its uses by the hosts. Without them it is never OVERLOADED, HELD_OUT or UNFIT,
    because those depend on the host and on the other nodes.
    """
    if override is not None:
        return Condition.FORCED_UP if override.state is Verdict.UP else Condition.DRAINED
    if choices and all(Failure.CERTIFICATE in each.assessment.failures for each in choices):
        return Condition.UNFIT
    if assessment.verdict is Verdict.DOWN:
        if assessment.is_draining:
            return Condition.AGENT_DRAINED
        return Condition.OVERLOADED if any(each.is_full for each in choices) else Condition.DOWN
    if assessment.is_pending:
        return Condition.PENDING
    if any(each.is_held_out for each in choices):
        return Condition.HELD_OUT
    return Condition.UP if assessment.verdict is Verdict.UP else Condition.UNKNOWN


def condition_of(choice: Choice) -> Condition:
    """Return the condition of an address for one host."""
    return condition(choice.assessment, choice.override, (choice,))


class Filtering(StrEnum):
    """What the checks show about an address's filter; the value is its name in the status JSON.

    - TESTED: it accepts the control message, and rejects every sample.
    - WATCHED: it gets no samples, and its agent reports no fault. That proves no filtering.
    - UNTESTED: it has neither samples nor an agent.
    - UNPROVED: it has samples or an agent, but their check has not passed.
    - FAILED: it accepts a sample that it should reject.
    """

    TESTED = "tested"
    WATCHED = "watched"
    UNTESTED = "untested"
    UNPROVED = "unproved"
    FAILED = "failed"


def works(assessment: Assessment, current: Condition) -> bool | None:
    """Return whether an address would take mail, drained or not; None if that is unknown."""
    if assessment.verdict is Verdict.UNKNOWN:
        return None
    is_only_drained = assessment.is_draining and not assessment.failures
    return assessment.verdict is Verdict.UP or current is Condition.OVERLOADED or is_only_drained
