"""The transaction check's dialogue, its test messages, and detecting rate limits or greylisting."""

import email
import hashlib

import pytest

from rrdns.model.targets import CONTROL, Check, Envelope, ProbeResult, Reason, Sample
from rrdns.smtp.dialogue import Dialogue, DialogueResult, Handshake, Send
from rrdns.smtp.refusals import is_greylisting, is_rate_limit
from rrdns.smtp.samples import NONCE_BYTES, build_message
from rrdns.smtp.transaction import (
    POSTMASTER,
    TransactionDialogue,
    TwoTransactionsDialogue,
    split_replies,
)

GREETING = ("220 mx", "250-mx\r\n250 STARTTLS")
EHLO, MAIL, RCPT = "EHLO ns1", "MAIL FROM:<s@a.test>", "RCPT TO:<r@b.test>"


def talk(dialogue, *replies):
    """Return the commands that were sent, and the reason, phase and code of the result."""
    commands, result = [], None
    for reply in replies:
        events = dialogue.receive(f"{reply}\r\n".encode())
        if Handshake() in events:
            events = dialogue.tls_established()
        for event in events:
            if isinstance(event, Send):
                commands.append(event.data.decode().rstrip())
            elif isinstance(event, DialogueResult):
                result = event.result.reason, event.result.phase, event.result.code
    return commands, result


def full():
    return TransactionDialogue("ns1", "s@a.test", "r@b.test", b"Subject: x\r\n")


def test_without_a_recipient_it_ends_after_mail_from():
    assert talk(TransactionDialogue("ns1"), *GREETING, "250 ok") == (
        [EHLO, "MAIL FROM:<>", "QUIT"],
        (Reason.OK, None, 250),
    )


def test_without_a_message_it_ends_after_rcpt_to():
    dialogue = TransactionDialogue("ns1", "s@a.test", "r@b.test")
    commands, result = talk(dialogue, *GREETING, "250 ok", "250 ok", "250 ok")
    assert (commands, result) == ([EHLO, MAIL, RCPT, "RSET", "QUIT"], (Reason.OK, None, 250))


@pytest.mark.parametrize(
    ("reply", "expected"),
    [
        ("554 5.7.1 Gtube pattern", (Reason.OK, None, 554)),
        ("250 queued", (Reason.OK, None, 250)),
        ("451 4.7.1 Service unavailable", (Reason.BUSY, "message", 451)),
        ("451 4.7.1 Greylisted", (Reason.GREYLISTED, "message", 451)),
        ('451 4.7.1 Ratelimit "to" exceeded', (Reason.RATE_LIMITED, "message", 451)),
    ],
)
def test_the_reply_to_the_message(reply, expected):
    commands, result = talk(full(), *GREETING, "250 ok", "250 ok", "354 go", reply)
    assert commands == [EHLO, MAIL, RCPT, "DATA", "Subject: x\r\n.", "QUIT"]
    assert result == expected


def test_a_5xx_before_the_message_is_no_refused_sample():
    commands, result = talk(full(), *GREETING, "250 ok", "250 ok", "554 no")
    assert (commands[-1], result) == ("RSET", (Reason.REJECTED, "data", 554))


def test_starttls_where_mail_from_demands_it_and_only_once():
    demand = "530 5.7.0 Must issue a STARTTLS command first"
    commands, result = talk(full(), *GREETING, demand, "220 go", "250 mx", demand)
    assert commands == [EHLO, MAIL, "STARTTLS", EHLO, MAIL, "QUIT"]
    assert result == (Reason.REJECTED, "mail", 530)


def test_a_node_that_defers_the_starttls_that_it_demands():
    _, result = talk(full(), *GREETING, "530 5.7.0 TLS first", "454 4.3.0 Try again later")
    assert result == (Reason.BUSY, "starttls", 454)


def test_no_starttls_for_an_unknown_recipient_or_a_refused_null_sender():
    assert talk(full(), *GREETING, "250 ok", "550 5.1.1 unknown")[1][:2] == ("rejected", "rcpt")
    assert talk(TransactionDialogue("ns1"), *GREETING, "550 no")[1][:2] == ("rejected", "mail")


@pytest.mark.parametrize("text", ["Encryption required", "Administrative prohibition"])
def test_starttls_where_rcpt_to_demands_it(text):
    replies = ("250 ok", f"550 {text}", "250 reset", "220 go", "250 mx", "250 ok")
    commands, _ = talk(full(), *GREETING, *replies)
    assert commands == [EHLO, MAIL, RCPT, "RSET", "STARTTLS", EHLO, MAIL, RCPT]


@pytest.mark.parametrize(("code", "reason"), [(521, Reason.REJECTED), (421, Reason.BUSY)])
def test_a_greeting_may_end_as_a_refusal(code, reason):
    _, result = talk(Dialogue(Check.EHLO, "ns1"), f"220-mx\r\n{code} no")
    assert result == (reason, "banner", code)


@pytest.mark.parametrize(
    ("code", "text", "is_limit"),
    [
        (421, "4.7.0 mx Error: too many connections from 192.0.2.53", True),
        (421, "4.7.0 Error: too many connections", True),
        (450, "4.7.1 Error: too much mail from 192.0.2.53", True),
        (454, "4.7.0 Error: too many new TLS sessions from 192.0.2.53", True),
        (421, "Too many concurrent SMTP connections from this IP address; please try again", True),
        (451, "Sender rate 5.9 / 1h exceeds limit", True),
        (550, "Sender rate exceeds 10 messages per minute", True),
        (421, "Too many concurrent SMTP connections; please try again later.", False),
        (421, "4.3.2 All server ports are busy", False),
        (451, "4.7.1 Service unavailable - try again later", False),
        (220, "ratelimit.example.com ESMTP", False),
    ],
)
def test_a_limit_on_the_checker_is_not_a_full_server(code, text, is_limit):
    assert is_rate_limit(code, text) is is_limit


def test_a_dead_greylisting_service_is_not_greylisting():
    assert is_greylisting(450, "4.2.0 <r@b.test>: Recipient address rejected: Come back later")
    assert not is_greylisting(451, "4.3.5 Server configuration problem")


@pytest.mark.parametrize(
    ("code", "text"),
    [
        (450, "4.7.1 <r@b.test>: Recipient address rejected: Service is unavailable (try later)"),
        (451, "4.7.1 <r@b.test>: Recipient address rejected: Intentional policy rejection, please"),
    ],
)
def test_the_greylisting_of_proxmox_mail_gateway_and_iredmail(code, text):
    assert is_greylisting(code, text)
    assert not is_greylisting(451, "4.7.1 Service unavailable - try again later")


@pytest.mark.parametrize("refusal", ["550 Administrative prohibition", "530 5.7.0 TLS first"])
def test_a_rejected_postmaster_is_not_tried_again_with_tls(refusal):
    commands, result = talk(
        TransactionDialogue("ns1", "", POSTMASTER), *GREETING, "250 ok", refusal
    )
    assert commands == [EHLO, "MAIL FROM:<>", "RCPT TO:<postmaster>", "RSET"]
    assert result[:2] == (Reason.REJECTED, "rcpt")


def parsed(sample, nonce=bytes(NONCE_BYTES), sender="s@a.test"):
    date = "Sat, 26 Dec 2026 03:00:00 -0000"
    message = build_message(sample, sender, "r@b.test", date, nonce)
    assert b"\r\n." not in message
    return email.message_from_bytes(message)


def test_gtube_is_a_line_of_the_body():
    *_, line, _ = parsed(Sample.GTUBE).get_payload(0).get_payload().splitlines()
    assert (len(line), line[:4], line[-5:]) == (68, "XJS*", "C.34X")


def test_eicar_is_the_standard_file_with_other_blanks_each_time():
    first, second = (
        parsed(Sample.EICAR, bytes([byte]) * NONCE_BYTES).get_payload(1).get_payload(decode=True)
        for byte in (1, 2)
    )
    assert first != second
    assert len(first) <= 128
    digest = "275a021bbfb6489e54d471899f7db9d1663fc695ec2fe2a2c4538aabf651fd0f"
    assert hashlib.sha256(first.rstrip()).hexdigest() == digest


def test_the_control_differs_from_the_samples_only_in_the_patterns():
    control, gtube, eicar = messages = [parsed(name) for name in (CONTROL, *Sample)]
    assert control.items() == gtube.items() == eicar.items()
    assert len({tuple(each.get_payload(1).items()) for each in messages}) == 1
    parts = b"".join(part.get_payload(decode=True) for part in control.get_payload())
    assert b"GTUBE" not in parts
    assert b"EICAR" not in parts
    other = parsed(CONTROL, b"\1" * NONCE_BYTES)
    assert other.get_payload(1).get_payload() != control.get_payload(1).get_payload()


def test_with_the_null_sender_the_author_is_in_a_real_domain():
    assert parsed(CONTROL, sender="")["From"] == "Health Check <MAILER-DAEMON@b.test>"


def two_transactions():
    fresh, usual = Envelope("s@A.test", "r@b.test"), Envelope("s@a.test", "r@b.test")
    return TwoTransactionsDialogue("ns1", fresh, usual, b"Subject: x\r\n")


def test_a_fresh_envelope_is_ended_with_rset_before_the_message():
    commands, result = talk(two_transactions(), *GREETING, *["250 ok"] * 5, "354 go", "250 ok")
    assert commands[:7] == [EHLO, "MAIL FROM:<s@A.test>", RCPT, "RSET", MAIL, RCPT, "DATA"]
    assert result == (Reason.OK, None, 250)


def test_a_refused_fresh_envelope_ends_the_session():
    commands, result = talk(two_transactions(), *GREETING, "250 ok", "451 no", "250 ok")
    assert (commands[-3:], result) == ([RCPT, "RSET", "QUIT"], (Reason.BUSY, "fresh rcpt", 451))


def test_a_fresh_envelope_is_repeated_after_starttls():
    replies = ("530 5.7.0 TLS first", "220 go", "250 mx", "250 ok", "250 ok", "250 ok")
    commands, _ = talk(two_transactions(), *GREETING, *replies)
    assert commands[2:] == ["STARTTLS", EHLO, "MAIL FROM:<s@A.test>", RCPT, "RSET", MAIL]


def test_the_result_is_split_into_the_two_transactions():
    seconds = {"fresh mail": 1.0, "fresh rcpt": 9.0}
    first, second = split_replies(ProbeResult(Reason.BUSY, "fresh rcpt", seconds=seconds))
    assert (first, second) == (
        ProbeResult(Reason.BUSY, "rcpt", seconds={"mail": 1, "rcpt": 9}),
        None,
    )
    seconds |= {"rset": 0.0, "mail": 2.0, "rcpt": 3.0}
    first, second = split_replies(ProbeResult(Reason.OK, seconds=seconds))
    assert (first.seconds, second.seconds) == ({"mail": 1, "rcpt": 9}, {"mail": 2, "rcpt": 9})
    first, second = split_replies(ProbeResult(Reason.TIMEOUT, "rset", seconds=seconds))
    assert (first.ok, second.reason, second.phase) == (True, Reason.PROTOCOL, "mail")
