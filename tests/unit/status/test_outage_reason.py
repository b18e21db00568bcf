"""Tests that the history's JSON has the codes of a failure, and that people get sentences."""

import pytest

from rrdns.model.targets import CheckKind, ProbeResult, Reason
from rrdns.status.check_results import result_sentence
from rrdns.status.history import columns
from rrdns.status.outage_reason import coded, sentence

FAST, TRANSACTION, AGENT = CheckKind.FAST, CheckKind.TRANSACTION, CheckKind.AGENT


@pytest.mark.parametrize(
    ("kind", "result", "expected"),
    [
        (FAST, ProbeResult(Reason.TIMEOUT, "banner"), "timeout in banner"),
        (FAST, ProbeResult(Reason.TIMEOUT, "connect"), "timeout while connecting"),
        (FAST, ProbeResult(Reason.UNREACHABLE, "connect"), "unreachable (connection failed)"),
        (FAST, ProbeResult(Reason.UNREACHABLE, "connect", None, "No route"),
         "unreachable (connection failed): No route"),
        (FAST, ProbeResult(Reason.BUSY, "banner", 421, "Too busy"), "busy in banner 421 Too busy"),
        (FAST, ProbeResult(Reason.TLS, "tls", None, "expired"), "tls in tls expired"),
        (TRANSACTION, ProbeResult(Reason.REFUSES_MAIL, "mail", 451, "4.7.1 Try again"),
         "transaction check: refuses_mail in mail 451 4.7.1 Try again"),
        (TRANSACTION, ProbeResult(Reason.UNFILTERED, "message", 250, "accepted test spam"),
         "transaction check: unfiltered in message 250 accepted test spam"),
        (AGENT, ProbeResult(Reason.AGENT_DOWN, None, None, "in maintenance"),
         "agent check: agent_down in maintenance"),
    ],
)  # fmt: skip
def test_a_failure_is_stored_with_codes_and_shown_as_a_sentence(kind, result, expected):
    assert coded(kind, result) == expected
    assert sentence(expected) == result_sentence(kind, result)


@pytest.mark.parametrize(
    ("kind", "reason", "shown"),
    [
        ("outage", "timeout in banner", "sent no greeting in time"),
        ("outage", "down according to other servers", "down according to other servers"),
        ("drain", "tls upgrade", "tls upgrade"),
    ],
)
def test_only_the_codes_of_an_outage_are_reworded(kind, reason, shown):
    event = {"kind": kind, "reason": reason, "start": 0, "end": 1, "duration": 1, "count": 1}
    assert columns(event | {"interrupted": False, "node": None, "host": None})[-1] == shown
