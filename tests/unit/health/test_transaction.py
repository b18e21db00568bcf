"""Tests how the SMTP replies in a transaction check are judged."""

from dataclasses import replace

import pytest

from rrdns.health.transaction import (
    asks_for_postmaster,
    goes_on,
    judge_default,
    judge_messages,
    judge_reply,
    sending_order,
)
from rrdns.model.targets import (
    CONTROL,
    Caution,
    Check,
    Memory,
    ProbeResult,
    Reason,
    Sample,
    TransactionSettings,
)

GTUBE, EICAR = BOTH = tuple(Sample)
IMPLICIT = TransactionSettings(is_implicit=True)
PLAIN = TransactionSettings()
FULL = TransactionSettings(recipient="probe@example.com", samples=BOTH)
UNJUDGED = (Reason.INCONCLUSIVE, Caution.INCONCLUSIVE)
PASSED, REFUSES = (Reason.OK, None), (Reason.REFUSES_MAIL, None)
NEW, FILTERED = Memory(), Memory(refused=frozenset(BOTH), control=True)


def summary(result):
    return result.reason, result.warning and result.warning.caution


@pytest.mark.parametrize(
    ("settings", "reason", "phase", "expected"),
    [
        (IMPLICIT, Reason.BUSY, "mail", REFUSES),
        (IMPLICIT, Reason.BUSY, "starttls", REFUSES),
        (IMPLICIT, Reason.REJECTED, "mail", (Reason.INCONCLUSIVE, None)),
        (IMPLICIT, Reason.TIMEOUT, "mail", UNJUDGED),
        (IMPLICIT, Reason.PROTOCOL, "mail", UNJUDGED),
        (IMPLICIT, Reason.TIMEOUT, "banner", (Reason.INCONCLUSIVE, None)),
        (IMPLICIT, Reason.BUSY, "banner", (Reason.INCONCLUSIVE, None)),
        (IMPLICIT, Reason.TLS, "tls", (Reason.INCONCLUSIVE, None)),
        (IMPLICIT, Reason.RATE_LIMITED, "mail", (Reason.RATE_LIMITED, None)),
        (PLAIN, Reason.REJECTED, "mail", UNJUDGED),
        (PLAIN, Reason.TIMEOUT, "mail", (Reason.STALLS, None)),
        (FULL, Reason.OK, None, PASSED),
        (FULL, Reason.REJECTED, "rcpt", REFUSES),
        (FULL, Reason.PROTOCOL, "message", REFUSES),
        (FULL, Reason.TIMEOUT, "message", (Reason.STALLS, None)),
        (FULL, Reason.GREYLISTED, "rcpt", (Reason.GREYLISTED, Caution.GREYLISTED)),
        (FULL, Reason.TLS, "tls", (Reason.TLS, None)),
        (FULL, Reason.BUSY, "banner", UNJUDGED),
        (FULL, Reason.LOCAL, "mail", UNJUDGED),
    ],
)
def test_a_transaction_that_ends_at_a_step(settings, reason, phase, expected):
    assert summary(judge_reply(ProbeResult(reason, phase), settings, Check.EHLO)) == expected


def test_a_bad_greeting_counts_where_the_fast_check_cannot_see_it():
    assert judge_reply(ProbeResult(Reason.BUSY, "banner"), FULL, Check.TCP).reason is Reason.BUSY


def test_an_oversized_reply_is_a_protocol_error_and_no_refusal():
    reply = ProbeResult(Reason.PROTOCOL, "rcpt", None, "250 xxx")
    assert judge_reply(reply, FULL, Check.EHLO).reason is Reason.PROTOCOL


# --- the default check ----------------------------------------------------------------------------

POSTMASTER = {
    "+": ProbeResult(Reason.OK, None, 250),
    "4": ProbeResult(Reason.BUSY, "rcpt", 451, "4.3.2 Internal server error"),
    "5": ProbeResult(Reason.REJECTED, "rcpt", 550, "Administrative prohibition"),
    "g": ProbeResult(Reason.GREYLISTED, "rcpt", 450, "Greylisted"),
    "l": ProbeResult(Reason.RATE_LIMITED, "rcpt", 451, "Too many recipients"),
    "s": ProbeResult(Reason.TIMEOUT, "rcpt"),
    "m": ProbeResult(Reason.BUSY, "mail", 451),
}


def default_checks(letters):
    """Run the default check every 30 s; return the last result, and when it sent RCPT TO."""
    memory, asked = NEW, []
    for number, letter in enumerate(letters):
        now = 30.0 * number
        asks = asks_for_postmaster(memory, now)
        asked += [now] * asks
        reply = POSTMASTER[letter if asks or letter == "m" else "+"]
        result = judge_default(reply, IMPLICIT, Check.EHLO, memory, now)
        memory = result.memory or memory
    return result, asked


@pytest.mark.parametrize(
    ("letters", "expected", "last_step"),
    [
        ("+", PASSED, "rcpt"),
        ("+4", REFUSES, None),
        ("m", REFUSES, None),
        ("4", (Reason.OK, Caution.INCONCLUSIVE), "mail"),
        ("444", (Reason.OK, Caution.INCONCLUSIVE), "mail"),
        ("4+", PASSED, "rcpt"),
        ("4+4", REFUSES, None),
        ("+g", (Reason.OK, Caution.GREYLISTED), "mail"),
        ("+l", (Reason.RATE_LIMITED, None), None),
        ("+s", UNJUDGED, None),
        ("5", PASSED, "mail"),
        ("+54", PASSED, "mail"),
    ],
)
def test_only_a_deferral_of_a_postmaster_that_was_accepted_fails(letters, expected, last_step):
    result, _ = default_checks(letters)
    assert (summary(result), [None, *result.tested][-1]) == (expected, last_step)


def test_the_default_check_does_not_fill_the_log_of_a_node_with_rejections():
    assert default_checks("5" * 300)[1] == [0]
    assert default_checks("4" * 300)[1] == [0, 30, 330, 1530, 5130, 8730]


# --- test messages --------------------------------------------------------------------------------

MESSAGE = {
    "2": ProbeResult(Reason.OK, None, 250, "queued"),
    "5": ProbeResult(Reason.OK, None, 554, "5.7.1 Spam message rejected"),
    "4": ProbeResult(Reason.BUSY, "message", 451, "4.7.1 Service unavailable"),
    "H": ProbeResult(Reason.BUSY, "message", 451, "4.7.1 Timeout", {"message": 8.0}),
    "t": ProbeResult(Reason.BUSY, "message", 451, "4.7.1 Try again later"),
    "g": ProbeResult(Reason.GREYLISTED, "message", 451, "Greylisted"),
    "l": ProbeResult(Reason.RATE_LIMITED, "mail", 450),
    "r": ProbeResult(Reason.REJECTED, "rcpt", 550),
    "s": ProbeResult(Reason.TIMEOUT, "message"),
}


def messages(rounds, memory=NEW, settings=FULL):
    """Return the last result; each word has the replies to the control, EICAR and GTUBE."""
    for word in rounds.split():
        replies = {}
        for name, letter in zip(sending_order(settings), word, strict=False):
            assert not replies or goes_on(replies, settings, memory)
            replies[name] = MESSAGE[letter]
        assert len(word) == 3 or not goes_on(replies, settings, memory)
        result = judge_messages(replies, settings, Check.EHLO, memory)
        memory = result.memory
    return result


@pytest.mark.parametrize(
    ("rounds", "expected", "tested"),
    [
        ("255", PASSED, "control gtube eicar"),
        ("225", (Reason.OK, Caution.NEVER_REFUSED), "control gtube"),
        ("255 22", (Reason.UNFILTERED, None), ""),
        ("255 252", (Reason.UNFILTERED, None), ""),
        ("555 52l", (Reason.UNFILTERED, None), ""),
        ("555 52s", (Reason.STALLS, None), ""),
        # soft_bounce
        ("244", PASSED, "control gtube eicar"),
        ("244 22", (Reason.UNFILTERED, None), ""),
        # A single deferral does not turn a node that filters after the queue into a broken one.
        ("222 244 222", (Reason.OK, Caution.NEVER_REFUSED), "control"),
        ("222 244 244 22", (Reason.UNFILTERED, None), ""),
        ("25g", (Reason.GREYLISTED, Caution.GREYLISTED), ""),
        ("255 25t", (Reason.GREYLISTED, Caution.GREYLISTED), ""),
        # Without a control, nothing is claimed, but the samples can still fail.
        ("555", (Reason.OK, Caution.CONTROL_NEVER_ACCEPTED), ""),
        ("555 552", (Reason.UNFILTERED, None), ""),
        ("44", REFUSES, ""),
        ("g55", (Reason.OK, Caution.GREYLISTED), ""),
        ("t55", (Reason.OK, Caution.GREYLISTED), ""),
        ("t5t", (Reason.GREYLISTED, Caution.GREYLISTED), ""),
        ("255 t5t", REFUSES, ""),
        ("255 H", REFUSES, ""),
        ("255 r", REFUSES, ""),
        ("255 555", (Reason.OK, Caution.CONTROL_REJECTED), ""),
        ("255 555 555", (Reason.OK, Caution.CONTROL_REJECTED), ""),
        ("255 t55", (Reason.OK, Caution.CONTROL_REJECTED), ""),
        # Once the sender is repaired, the refusals of a node that rejected everything are void.
        ("555 225", (Reason.OK, Caution.NEVER_REFUSED), "control gtube"),
    ],
)
def test_a_refused_sample_counts_only_beside_an_accepted_control(rounds, expected, tested):
    result = messages(rounds)
    assert summary(result) == expected
    assert [step for step in result.tested if step in (CONTROL, *BOTH)] == tested.split()


def test_refusals_that_an_earlier_release_recorded_still_count():
    assert messages("225", Memory(refused=frozenset(BOTH))).reason is Reason.UNFILTERED


def test_an_unfiltered_node_may_only_raise_a_warning():
    result = messages("225", FILTERED, replace(FULL, removes_unfiltered=False))
    assert result.warning == (
        Caution.UNFILTERED,
        "accepted the test virus (EICAR), which it used to reject",
    )


@pytest.mark.parametrize(
    ("text", "names_sender", "names_host"),
    [
        ("5.7.1 Action set by DMARC", True, False),
        ("5.7.25 No reverse DNS", False, True),
        ("5.7.1 Spam message rejected", True, True),
    ],
)
def test_the_warning_names_the_likely_cause(text, names_sender, names_host):
    replies = dict.fromkeys((CONTROL, *BOTH), replace(MESSAGE["5"], text=text))
    warning = judge_messages(replies, FULL, Check.EHLO, NEW).warning.text
    assert text in warning
    assert ("SPF record" in warning, "HELO name" in warning) == (names_sender, names_host)
