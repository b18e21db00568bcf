"""Tests NOTIFY messages by parsing them with dnspython, and tests reading the replies."""

import dns.message
import dns.opcode
import dns.rcode
import dns.rrset
import pytest

from rrdns.dns.tsig import BADKEY, Chain
from rrdns.features.secondaries.catalog import soa
from rrdns.features.secondaries.model import TsigKey
from rrdns.features.secondaries.notify import held, judged, notify, question, reply_to
from rrdns.model.names import from_text

ZONE = from_text("example.com")


def test_a_notify_carries_the_soa() -> None:
    message = dns.message.from_wire(notify(from_text("example.com"), soa(77), 4711))
    assert message.opcode() == dns.opcode.NOTIFY
    assert message.id == 4711
    assert str(message.question[0]) == "example.com. IN SOA"
    assert message.answer[0][0].serial == 77
    assert reply_to(dns.message.make_response(message).to_wire()) == (4711, 0)


@pytest.mark.parametrize(
    "message", [b"short", notify(b"\0", soa(1), 1), b"\0\1\x84\0" + bytes(8)], ids=str
)
def test_nothing_else_is_a_reply(message: bytes) -> None:
    assert reply_to(message) is None


def answered(owner: str = "example.com.", text: str = "a. b. 77 1 1 1 1") -> bytes:
    """Return a secondary's reply to an SOA query."""
    reply = dns.message.make_response(dns.message.from_wire(question(ZONE, 4711)))
    reply.answer.append(dns.rrset.from_text(owner, 60, "IN", "SOA", text))
    return reply.to_wire()


def test_a_secondary_says_which_serial_it_has() -> None:
    assert held(answered(), ZONE) == (0, 77)
    # A reply with the parent zone's SOA, or with no SOA, yields no serial.
    assert held(answered("com."), ZONE) == (0, None)
    refused = dns.message.make_response(dns.message.from_wire(question(ZONE, 4711)))
    refused.set_rcode(dns.rcode.REFUSED)
    assert held(refused.to_wire(), ZONE) == (5, None)
    assert held(answered()[:-30], ZONE) == (0, None)
    alias = answered().replace(b"\0\6\0\1\0\0\0\x3c", b"\0\5\0\1\0\0\0\x3c")
    assert held(alias, ZONE) == (0, None)


@pytest.mark.parametrize("message", [b"short", question(ZONE, 1), notify(ZONE, soa(1), 1)], ids=str)
def test_other_replies_give_no_serial(message: bytes) -> None:
    assert held(message, ZONE) is None


def test_a_reply_may_refuse() -> None:
    assert reply_to(b"\0\1\xa0\5" + bytes(8)) == (1, 5)


@pytest.mark.parametrize(
    ("has_key", "rcode", "told"),
    [
        (False, 0, ("ok", True)),
        (False, 5, ("refused", True)),
        # An unsigned refusal is trusted, because NSD sends those. An unsigned success could be
        # forged.
        (True, 3, ("nxdomain", True)),
        (True, 0, ("badsig", False)),
    ],
)
def test_how_a_notify_ended(has_key: bool, rcode: int, told: tuple[str, bool]) -> None:
    key = TsigKey(from_text("fleet"), "hmac-sha256", b"x" * 32)
    chain = Chain(key) if has_key else None
    reply = (1).to_bytes(2, "big") + bytes([0xA0, rcode]) + bytes(8)
    assert judged(reply, rcode, chain, 1) == told


def test_a_notify_with_an_unknown_key_says_so() -> None:
    key = TsigKey(from_text("fleet"), "hmac-sha256", b"x" * 32)
    reply = Chain(key).sign(bytes([0, 1, 0xA0, 9]) + bytes(8), 1, error=BADKEY)
    assert judged(reply, 9, Chain(key), 1) == ("badkey", False)
