"""The assessment of a target: the one value that says whether it is healthy, and how it fails.

`health/` derives it from check results, and a cluster may change it by vote. Selection, the status,
drains, metrics and the history all read it.
"""

from collections.abc import Mapping
from enum import Enum, auto
from typing import Final, NamedTuple

from rrdns.model.targets import CheckKind, TargetKey, Verdict


class Failure(Enum):
    """What a failed check suggests that the node does with a sender's mail.

    - DEFERS: it replies 4xx, or TLS fails.
    - STALLS: it accepts the connection, but does not reply in time or not in SMTP.
    - UNREACHABLE: it accepts no connection.
    - CERTIFICATE: its certificate is invalid for one host, so senders that verify it move on.
    - REJECTS: it replies 5xx, so the mail bounces.
    - KEEPS: it accepts mail and does not deliver it, according to its agent.
    - UNFILTERED: it delivers spam or viruses.
    - COMMAND: a monitoring plugin reports it as critical, which may mean any of these.
    """

    DEFERS = auto()
    STALLS = auto()
    UNREACHABLE = auto()
    CERTIFICATE = auto()
    REJECTS = auto()
    KEEPS = auto()
    UNFILTERED = auto()
    COMMAND = auto()

    @property
    def is_harmful(self) -> bool:
        """Whether the sender stops at this node, instead of trying another address."""
        return self in (Failure.REJECTS, Failure.KEEPS, Failure.UNFILTERED)


class Harm(Enum):
    """Whether a target's failures do lasting harm to the mail that is sent to it."""

    NONE = auto()
    POSSIBLE = auto()
    CERTAIN = auto()


class Evidence(NamedTuple):
    """What one server's checks of a target have shown, for the vote in a cluster.

    Both sets have *subjects*. A subject is the name of a check, or of a part of the transaction
    check: "mail", "rcpt", "control" or a sample. One that is in neither set cannot be judged.
    `is_pending` means that the target has yet to pass its checks on that server.
    """

    passed: frozenset[str] = frozenset()
    failed: frozenset[str] = frozenset()
    is_pending: bool = False


def check_of(subject: str) -> CheckKind:
    """Return the check that a subject of `Evidence` belongs to."""
    return next((kind for kind in CheckKind if kind == subject), CheckKind.TRANSACTION)


class Assessment(NamedTuple):
    """What the checks of one target amount to. Without a verdict, it counts as healthy.

    - `failures` has an entry for each kind of failure that this server's checks show. It may be
      empty for a target that is down by its agent's drain, by a cluster's vote, or from before a
      restart.
    - `is_certain`: this server's current results prove the verdict, so it may vote with it. For UP,
      every check must have passed: one that cannot tell is no pass.
    - `is_pending`: it must pass its checks before it gets mail, unless no other address is healthy.
    - `is_awaited`: it is pending, and not every check has a result yet.
    - `is_overdue`: it has been pending for longer than a node needs to start.
    - `is_unchecked`: it has no verdict, because this machine cannot send its health checks.
    - `is_draining`: its agent asks for a drain.
    - `is_full`: it fails only with 421, and passed a check in the last minute.
    - `was_busy`: it recovered from a 421 in the last minutes, which is a sign of load.
    - `is_damped`: flap damping asks for its removal from DNS.
    - `invalid_for` names the hosts (without the final dot) that its certificate is not valid for.
    - `evidence` has the details of the vote; it is empty if everything has passed.
    """

    verdict: Verdict = Verdict.UNKNOWN
    failures: frozenset[Failure] = frozenset()
    is_certain: bool = False
    is_pending: bool = False
    is_awaited: bool = False
    is_overdue: bool = False
    is_unchecked: bool = False
    is_draining: bool = False
    is_full: bool = False
    was_busy: bool = False
    is_damped: bool = False
    invalid_for: frozenset[str] = frozenset()
    evidence: Evidence = Evidence()

    @property
    def vote(self) -> Verdict | None:
        """This server's vote on all checks together, or None if it cannot judge them all."""
        return self.verdict if self.is_certain else None

    @property
    def counts_as_healthy(self) -> bool:
        """Whether the target may be in the answers while others are healthy."""
        return self.verdict is not Verdict.DOWN and not self.is_pending

    @property
    def harm(self) -> Harm:
        """What the failures together do to mail.

        An unreachable node does no harm, whatever a slower check saw before. Harm is only possible
        if the cause is unknown, or if another failure may turn the sender away first.
        """
        if not self.failures:
            is_unexplained = self.verdict is Verdict.DOWN and not self.is_draining
            return Harm.POSSIBLE if is_unexplained else Harm.NONE
        if Failure.UNREACHABLE in self.failures:
            return Harm.NONE
        harmful = {failure for failure in self.failures if failure.is_harmful}
        if harmful and self.failures <= harmful | {Failure.COMMAND}:
            return Harm.CERTAIN
        return Harm.POSSIBLE if harmful or Failure.COMMAND in self.failures else Harm.NONE

    @property
    def label(self) -> str:
        """The state in one word: up, unknown, pending, down, or unfit (for its certificate)."""
        if Failure.CERTIFICATE in self.failures:
            return "unfit"
        return "pending" if self.is_pending and self.verdict is Verdict.UNKNOWN else self.verdict


# A target that has no entry is UNASSESSED.
Assessments = Mapping[TargetKey, Assessment]
UNASSESSED: Final = Assessment()
