"""Says why an address is not healthy, and names the way out if its past is the cause.

The page, `rrdns status`, `explain`, `doctor` and the notifications all take their reason from here.
"""

import shlex
from enum import Enum
from typing import Final, NamedTuple

from rrdns.model.conditions import Condition
from rrdns.model.targets import Caution, CheckKind, Reason
from rrdns.status.documents import CheckEntry, NodeEntry, ResultEntry, WarningEntry
from rrdns.status.words import reply_text, result_text, votes_text, warning_text

_SHOWN_COMMANDS: Final = 3


class Past(Enum):
    """How a cause rests on a node's past; the value says when `rrdns node reset` is right.

    - MEMORY: the node used to accept or reject something else. That is usually a real fault.
    - DOUBT: no check fails now, but an earlier failure, flapping or a drain keeps the node out.
    - PAUSE: the reply is an earlier one, because the default check is paused.
    """

    MEMORY = "if that change is intended"
    DOUBT = "if the node works"
    PAUSE = (
        "this is an earlier reply, because the test is paused for some minutes to avoid fail2ban;"
        " if `rrdns probe` passes RCPT TO"
    )


class Cause(NamedTuple):
    """Why an address is not healthy, or has a warning; `text` is empty if no cause is known."""

    text: str
    past: Past | None = None

    def followed_by(self, words: str) -> Cause:
        """Return the cause with more words, which go before the advice."""
        return self._replace(text=f"{self.text}{words}")

    def with_advice(self, *nodes: str) -> str:
        """Return the text; if it rests on the past of these nodes, with the command to end that."""
        if self.past is None:
            return self.text
        commands = (f"`rrdns node reset {shlex.quote(node)}`" for node in nodes[:_SHOWN_COMMANDS])
        more = ", and so on" if len(nodes) > _SHOWN_COMMANDS else ""
        return f"{self.text}; {self.past.value}, run {', '.join(commands)}{more}"


def cause(entry: NodeEntry) -> Cause:
    """Return why an address does not count as healthy, or fails this server's checks."""
    if entry["failed"]:
        return _of_failed(entry, entry["failed"][0])
    condition, last = entry["condition"], entry["last"]
    if condition is Condition.DOWN and (votes := entry.get("votes")):
        return Cause(f"the cluster voted it down ({votes_text(votes)})")
    if condition is Condition.PENDING:
        return _of_pending(entry)
    if condition is Condition.HELD_OUT:
        return Cause("held out because it is flapping", Past.DOUBT)
    return Cause(result_text(last) if last and last["result"] != Reason.OK else "")


def deciding_result(entry: NodeEntry) -> ResultEntry | None:
    """Return the latest result of the check that `cause` is about; by default the fast check."""
    if entry["failed"]:
        check = _check(entry, entry["failed"][0])
        return check["last"] or check["failure"]
    return next(iter(_obstacles(entry)), entry["last"])


def agent_drain(entry: NodeEntry) -> ResultEntry | None:
    """Return the agent's report that drains an address; it stands while the agent is off."""
    failure = _check(entry, CheckKind.AGENT)["failure"]
    return failure if failure and failure["result"] == Reason.AGENT_DRAIN else None


def result_cause(result: ResultEntry, warning: WarningEntry | None = None) -> Cause:
    """Return a check's result as a cause; the warning instead, if it came with one."""
    text = result_text(result) if warning is None else warning_text(warning, result)
    # A rate limit is reported for some time after it, beside results that have other warnings.
    is_own = warning is None or warning["warning"] != Caution.RATE_LIMITED
    if result["repeated"] and is_own and (result["by_memory"] or not result["cannot_tell"]):
        return Cause(text, Past.PAUSE)
    return Cause(text, Past.MEMORY if result["by_memory"] and is_own else None)


def warnings_of(entry: NodeEntry) -> dict[tuple[str, str], Cause]:
    """Return each warning of an address, by its check and its code."""
    causes = {}
    for warning in entry["warnings"]:
        last = _check(entry, warning["check"])["last"]
        one = result_cause(last, warning) if last else Cause(warning_text(warning))
        causes[warning["check"], warning["warning"]] = one
    return causes


def has_warning(entry: NodeEntry, caution: Caution) -> bool:
    """Return whether one of an address's checks has this warning."""
    return any(warning["warning"] == caution for warning in entry["warnings"])


def _check(entry: NodeEntry, kind: str) -> CheckEntry:
    return entry["checks"].get(kind, {"state": "unknown", "last": None, "failure": None})


def _own_warning(entry: NodeEntry, result: ResultEntry) -> WarningEntry | None:
    """Return the warning that explains a result whose reply alone looks like a pass."""
    own = [each for each in entry["warnings"] if each["check"] == result["check"]]
    return own[-1] if own and result["result"] == Reason.OK else None


def _of_failed(entry: NodeEntry, kind: str) -> Cause:
    """Return why a check is down. A failure that is not its latest result is marked as past."""
    check = _check(entry, kind)
    failure, last = check["failure"], check["last"]
    if failure is None:
        # Earlier releases did not save the failure for a restart.
        earlier = Cause(f"the {kind} check")
    else:
        earlier = result_cause(failure)
        is_current = last is not None and result_text(last) == earlier.text
        if is_current or failure["result"] == Reason.AGENT_DRAIN:
            return earlier
    past = f"(earlier failure: {earlier.text})"
    if last is None:
        return Cause(f"not checked again yet {past}", earlier.past)
    if last["result"] == Reason.OK and not last["cannot_tell"]:
        return Cause(f"recovering: the last check passed {past}")
    present = result_cause(last, _own_warning(entry, last))
    basis = Past.DOUBT if _is_stuck(entry, last) else present.past
    return Cause(f"now: {present.text} {past}", basis)


def _is_stuck(entry: NodeEntry, last: ResultEntry) -> bool:
    """Return whether a check cannot tell, and will not get more time at its next run either."""
    is_slow = last["check"] == CheckKind.TRANSACTION and has_warning(entry, Caution.SLOW)
    return last["cannot_tell"] and not is_slow


def _obstacles(entry: NodeEntry) -> list[ResultEntry]:
    """Return the latest results that keep an address pending."""
    kinds = entry["pending"] if entry["condition"] is Condition.PENDING else []
    results = filter(None, (_check(entry, kind)["last"] for kind in kinds))
    return [each for each in results if each["cannot_tell"] or each["result"] != Reason.OK]


def _of_pending(entry: NodeEntry) -> Cause:
    checks = f"the {' and the '.join(entry['pending'])} check" if entry["pending"] else "its checks"
    obstacles, replies = _obstacles(entry), []
    for result in obstacles:
        warning = _own_warning(entry, result)
        reply = warning_text(warning) if warning else reply_text(result)
        replies.append(reply if len(entry["pending"]) == 1 else f"{reply} ({result['check']})")
    text = ": ".join(filter(None, (f"waiting to pass {checks}", "; ".join(replies))))
    # A check that has not run since the drain may pass at any moment, and one that fails will take
    # the node down. A reset is the remedy for neither.
    is_stuck = any(_is_stuck(entry, each) and each["check"] in entry["owed"] for each in obstacles)
    return Cause(text, Past.DOUBT if is_stuck else None)
