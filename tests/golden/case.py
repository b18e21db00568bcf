"""Defines a golden test case, builds its query packet and compares the reply.

Packets are built by hand and replies are parsed by dnspython, so that the server's own codec is not
involved. The exception is server cookies, which other tests check against BIND and Knot.
"""

import struct
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import dns.flags
import dns.message
import dns.name
import dns.rcode
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import dns.rrset
from support.wire.queries import IDENT, RD

from rrdns.dns.cookie import is_valid, server_cookie

DIRECTORY = Path(__file__).parent
UDP_PAYLOAD = 1232
# The client address of all golden queries.
CLIENT = bytes([127, 0, 0, 1])
CLIENT_COOKIE = b"clientck"
COOKIE = 10

_SIGNS, _BEFORE = (
    bytes.fromhex(line) for line in (DIRECTORY / "golden.secrets").read_text().split()
)
# Maps a placeholder for a server cookie to the cookie's secret, age in seconds and client address.
# Placeholders are replaced when a packet is sent, because validity depends on the current time.
_SERVER_COOKIES = {
    b"a valid cookie..": (_SIGNS, 60, CLIENT),
    b"valid but aged..": (_SIGNS, 2400, CLIENT),
    b"too old a cookie": (_SIGNS, 7200, CLIENT),
    b"from the future.": (_SIGNS, -900, CLIENT),
    b"secret of before": (_BEFORE, 60, CLIENT),
    b"foreign secret..": (bytes(16), 60, CLIENT),
    b"anothers cookie.": (_SIGNS, 60, bytes([127, 0, 0, 2])),
}
RETURNED = CLIENT_COOKIE + b"a valid cookie.."
RENEWED = tuple(CLIENT_COOKIE + words for words in _SERVER_COOKIES if words not in RETURNED)

# (owner, TTL, type, RDATA), the owner lowercase
Line = tuple[str, int, str, str]


@dataclass(frozen=True, slots=True)
class Case:
    """One query packet and the expected reply; `rcode` None means no reply.

    Sections are zone-file lines with absolute names. `hit`: the answer must be precompiled.
    `truncated`: the UDP reply is empty with TC set, and the TCP reply is complete. `opt` is the
    flags and the extended error of the reply's OPT record, if it has one. `options` are its other
    options, and `tcp_options` those sent only over TCP. A client cookie among them stands for that
    cookie followed by a fresh server cookie.
    """

    name: str
    packet: bytes
    rcode: str | None = "NOERROR"
    aa: bool = True
    answer: tuple[Line, ...] = ()
    authority: tuple[Line, ...] = ()
    additional: tuple[Line, ...] = ()
    question: bool = True
    opt: tuple[int, int | None] | None = None
    truncated: bool = False
    hit: bool = True
    options: tuple[tuple[int, bytes], ...] = ()
    tcp_options: tuple[tuple[int, bytes], ...] = ()

    def sent(self, unix_now: int) -> bytes:
        """Return the packet with its cookie placeholders replaced by cookies for `unix_now`."""
        packet = self.packet
        for words, (secret, age_seconds, client) in _SERVER_COOKIES.items():
            if words in packet:
                cookie = server_cookie(CLIENT_COOKIE, client, unix_now - age_seconds, secret)
                packet = packet.replace(words, cookie)
        return packet


@cache
def lines(text: str) -> tuple[Line, ...]:
    """Parse zone-file lines into sorted (owner, TTL, type, RDATA) tuples for comparison."""
    return tuple(sorted(map(_line, filter(None, map(str.strip, text.splitlines())))))


def _line(text: str) -> Line:
    owner, ttl, rrtype, rdata = text.split(None, 3)
    record = dns.rdata.from_text(dns.rdataclass.IN, dns.rdatatype.from_text(rrtype), rdata)
    return owner, int(ttl), rrtype, record.to_text()


def _section(rrsets: list[dns.rrset.RRset]) -> tuple[Line, ...]:
    return tuple(
        sorted(
            (
                rrset.name.to_text().lower(),
                rrset.ttl,
                dns.rdatatype.to_text(rrset.rdtype),
                rdata.to_text(),
            )
            for rrset in rrsets
            for rdata in rrset
        )
    )


def _records(reply: bytes) -> int:
    return sum(struct.unpack_from("!3H", reply, 6))


def check(case: Case, reply: bytes | None, *, tcp: bool, unix_now: int) -> None:
    """Assert that a reply matches the case, section by section."""
    if case.rcode is None:
        assert reply is None
        return
    assert reply is not None
    truncated = case.truncated and not tcp
    _check_header(case, reply, truncated)
    message = _parsed(reply)
    assert dns.rcode.to_text(message.rcode()) == case.rcode
    said = tuple(_section(part) for part in (message.answer, message.authority, message.additional))
    wanted = (case.answer, case.authority, case.additional)
    assert said == (((),) * 3 if truncated else wanted)
    # Compare the header's record counts too, because dnspython merges duplicate records.
    assert _records(reply) == sum(map(len, said)) + (message.edns >= 0)
    # All sections, including the question if there is one, must have the same class.
    assert len({rrset.rdclass for part in message.sections for rrset in part}) <= 1
    _check_opt(case, message, tcp=tcp, unix_now=unix_now)
    if not tcp:
        assert len(reply) <= _limit(case)


@cache
def _parsed(reply: bytes) -> dns.message.Message:
    """Parse a reply once; most are the same for both transports and executors."""
    return dns.message.from_wire(reply, one_rr_per_rrset=False)


def _check_header(case: Case, reply: bytes, truncated: bool) -> None:
    ident, flags, questions = struct.unpack_from("!3H", reply)
    asked = int.from_bytes(case.packet[2:4], "big")
    opcode = asked & 0x7800
    assert ident == IDENT
    # Expected header flags: QR set; RA, AD, CD and Z clear; RD copied from the query.
    expected = 0x8000 | opcode | (asked & RD if not opcode else 0)
    expected |= (0x0400 if case.aa else 0) | (0x0200 if truncated else 0)
    assert f"{flags & ~0xF:016b}" == f"{expected:016b}"
    assert questions == (1 if case.question else 0)
    if case.question:
        end = _question_end(case.packet)
        assert reply[12:end] == case.packet[12:end]


def _question_end(message: bytes) -> int:
    position = 12
    while message[position]:
        position += 1 + message[position]
    return position + 5


def _check_opt(case: Case, message: dns.message.Message, *, tcp: bool, unix_now: int) -> None:
    if case.opt is None:
        assert message.edns == -1
        return
    flags, ede = case.opt
    assert message.edns == 0
    assert message.payload == UDP_PAYLOAD
    assert message.ednsflags & 0xFFFF == flags
    wanted = dict(case.options) | (dict(case.tcp_options) if tcp else {})
    if ede is not None:
        wanted[15] = ede.to_bytes(2, "big")
    options = [(int(option.otype), option.to_wire() or b"") for option in message.options]
    assert [code for code, _ in options] == sorted(wanted)
    for code, data in options:
        if code == COOKIE:
            _check_cookie(data, wanted[code], case.sent(unix_now), unix_now)
        else:
            assert data == wanted[code]


def _check_cookie(cookie: bytes, wanted: bytes, sent: bytes, unix_now: int) -> None:
    assert cookie[:8] == CLIENT_COOKIE
    assert is_valid(cookie, CLIENT, unix_now, [_SIGNS])
    assert (cookie in sent) == (wanted == RETURNED)


def _limit(case: Case) -> int:
    if case.opt is None:
        return 512
    # The UDP payload size is the class field of the query's OPT record, which in these cases is the
    # only record after the question.
    marker = case.packet.rindex(b"\0\0\x29") if b"\0\0\x29" in case.packet else None
    if marker is None:
        return UDP_PAYLOAD
    said = int.from_bytes(case.packet[marker + 3 : marker + 5], "big")
    return min(max(said, 512), UDP_PAYLOAD)
