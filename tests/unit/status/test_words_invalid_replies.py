"""Tests that the status and the history name what is wrong with an SMTP reply."""

import pytest

from rrdns.health.transaction import judge_reply
from rrdns.model.targets import CheckKind, Reason, TransactionSettings
from rrdns.smtp.dialogue import DialogueResult
from rrdns.smtp.transaction import TransactionDialogue
from rrdns.status.check_results import result_sentence
from rrdns.status.outage_reason import coded, sentence

GREETING, OK = b"220 ready\r\n", b"250 ok\r\n"
LONG_LINE = b"250 " + b"x" * 3000 + b"\r\n"


def result_of(packets):
    dialogue = TransactionDialogue("ns1.test", "a@a.test", "b@b.test")
    events = [event for packet in packets for event in dialogue.receive(packet)]
    events += dialogue.receive_eof()
    (result,) = (event.result for event in events if isinstance(event, DialogueResult))
    return result


@pytest.mark.parametrize(
    ("packets", "start"),
    [
        ([GREETING + b"\r\n"], "sent an invalid greeting: unexpected empty line"),
        ([b" \n" + GREETING], "sent an invalid greeting: unexpected empty line"),
        ([GREETING, b"\r\n"], "invalid reply to EHLO: unexpected empty line"),
        ([GREETING, OK, OK + b"\r\n"], "invalid reply to MAIL FROM: unexpected empty line"),
        ([b"220 " + b"x" * 3000], "sent an invalid greeting: a line is too long: 220 xx"),
        ([b"220-x\r\n" * 10_000], "sent an invalid greeting: a reply is too long: 220-x"),
        ([GREETING, OK, OK, LONG_LINE], "invalid reply to RCPT TO: a line is too long: 250 xx"),
        ([b"SSH-2.0\r\n"], "sent an invalid greeting: SSH-2.0"),
        ([], "sent no greeting, and closed the connection"),
    ],
)
def test_the_cause_is_named(packets, start):
    result = result_of(packets)
    assert result.reason is Reason.PROTOCOL
    assert result_sentence(CheckKind.FAST, result).startswith(start)
    assert sentence(coded(CheckKind.FAST, result)).startswith(start)


@pytest.mark.parametrize(
    ("reply", "reason"),
    [
        (b"\r\n", Reason.REFUSES_MAIL),
        (b" " * 3000, Reason.REFUSES_MAIL),
        (LONG_LINE, Reason.PROTOCOL),
    ],
    ids=["empty", "blank", "long"],
)
def test_the_named_cause_does_not_count_as_the_nodes_text(reply, reason):
    result = judge_reply(result_of([GREETING, OK, reply]), TransactionSettings(sender="a@a.test"))
    assert result.reason is reason
    assert result_sentence(CheckKind.TRANSACTION, result).startswith("invalid reply to MAIL FROM: ")
