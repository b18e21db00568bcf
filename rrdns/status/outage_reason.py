"""The reason of an outage in the history: stored and sent with its codes, shown as a sentence."""

import re

from rrdns.model.targets import CheckKind, ProbeResult, Reason
from rrdns.status.check_results import result_entry
from rrdns.status.words import STEPS, result_text

_CODED = re.compile(
    rf"(?:(?P<check>\w+) check: )?(?P<result>{'|'.join(Reason)})"
    rf"(?: in (?P<phase>{'|'.join(STEPS)}|tls)|( while connecting| \(connection failed\)):?)?"
    r"(?: (?P<code>[2-5]\d\d))?(?: (?P<text>.*))?",
    re.DOTALL,
)


def coded(kind: CheckKind, result: ProbeResult) -> str:
    """Return a failure as in ``transaction check: refuses_mail in mail 451 Try again``."""
    where = f" in {result.phase}" if result.phase else ""
    if result.phase == "connect":
        is_unreachable = result.reason is Reason.UNREACHABLE
        where = " (connection failed)" if is_unreachable else " while connecting"
        where += ":" if result.text else ""
    check = "" if kind is CheckKind.FAST else f"{kind} check: "
    words = (f"{check}{result.reason}{where}", result.code, result.text)
    return " ".join(map(str, filter(None, words)))


def sentence(reason: str) -> str:
    """Return a reason from `coded` as a sentence, and any other reason unchanged."""
    if not (match := _CODED.fullmatch(reason)):
        return reason
    phase = "connect" if match[4] else match["phase"]
    code = int(match["code"]) if match["code"] else None
    result = ProbeResult(Reason(match["result"]), phase, code, match["text"] or "")
    return result_text(result_entry(match["check"] or CheckKind.FAST, result))
