"""The client's reply parser must agree with dnspython."""

import dns.flags
import dns.message
import dns.rcode
import dns.rrset
import pytest

from rrdns.dns.client.replies import ParsedReply, read_reply, records
from rrdns.model.names import from_text
from rrdns.model.rrtypes import CNAME, DS, MX, NS, NXDOMAIN, TXT, A

OWNER, HOST = from_text("shop.test."), from_text("mail.shop.test.")


def _message() -> bytes:
    message = dns.message.make_response(dns.message.make_query("Shop.test.", "MX"))
    message.set_rcode(dns.rcode.NXDOMAIN)
    message.answer = [
        dns.rrset.from_text("Shop.test.", 60, "IN", "MX", "10 Mail.Shop.test."),
        dns.rrset.from_text("mail.shop.test.", 5, "IN", "A", "192.0.2.1"),
        dns.rrset.from_text("www.shop.test.", 5, "IN", "CNAME", "shop.test."),
        dns.rrset.from_text("shop.test.", 5, "IN", "TXT", '"v=spf1 A"'),
        dns.rrset.from_text("shop.test.", 5, "IN", "SOA", "a. b. 1 2 3 4 5"),
    ]
    message.authority = [
        dns.rrset.from_text("shop.test.", 7, "IN", "NS", "NS.shop.test."),
        dns.rrset.from_text("shop.test.", 7, "IN", "DS", f"12345 13 2 {'ab' * 32}"),
    ]
    return message.to_wire()


def _read(message: bytes) -> ParsedReply:
    reply = read_reply(message)
    assert reply is not None
    return reply


def test_records_are_in_lowercase_wire_format() -> None:
    reply = _read(_message())
    assert reply.rcode == NXDOMAIN
    assert records(reply, MX) == [(b"\0\x0a" + HOST, 60)]
    assert records(reply, A, HOST) == [(b"\xc0\0\2\1", 5)]
    assert records(reply, A, OWNER) == []
    assert records(reply, CNAME) == [(OWNER, 5)]
    assert records(reply, TXT) == [(b"\x08v=spf1 A", 5)]
    assert records(reply, NS) == []
    assert records(reply, NS, OWNER, authority=True) == [(from_text("ns.shop.test."), 7)]
    ((ds, _),) = records(reply, DS, authority=True)
    assert ds == bytes.fromhex("30390d02") + b"\xab" * 32


def test_a_message_that_ends_too_early_is_none() -> None:
    message = _message()
    # The message ends in an OPT record, which the parser ignores, so truncating that is harmless.
    end = message.rindex(b"\xab") + 1
    assert read_reply(message[:end]) == _read(message)
    assert [read_reply(message[:octets]) for octets in range(end)] == [None] * end


@pytest.mark.parametrize(
    ("old", "new"), [(b"\xc0\0\2\1", b"\xc0\0\2"), (b"\x08v=spf1", b"\x09v=spf1")]
)
def test_malformed_data_is_none(old: bytes, new: bytes) -> None:
    assert read_reply(_message().replace(old, new)) is None
