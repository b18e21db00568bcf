"""TSIG signing and verification interoperate with dnspython; each failure has its own error."""

import time

import dns.flags
import dns.message
import dns.name
import dns.rcode
import dns.tsig
import dns.tsigkeyring
import pytest

from rrdns.dns.query import find_tsig, scan
from rrdns.dns.tsig import (
    BADKEY,
    BADSIG,
    BADTIME,
    BADTRUNC,
    Chain,
    TsigResult,
    check,
    fault,
    refuse,
)
from rrdns.features.secondaries.model import TSIG_HASHES, TsigKey
from rrdns.model.names import from_text

SECRET = b"0123456789abcdef0123456789abcdef"
KEY = TsigKey(from_text("fleet"), "hmac-sha256", SECRET)
KEYS = {KEY.name: KEY}
NOW = 1_800_000_000


def theirs(key: TsigKey = KEY) -> dns.tsig.Key:
    return dns.tsig.Key("fleet", key.secret, key.algorithm)


def asked(key: TsigKey = KEY, **changes: object) -> tuple[dns.message.Message, bytes]:
    """Return a query signed by dnspython, as a message object and in wire format."""
    query = dns.message.make_query("example.com", "SOA")
    query.use_tsig(theirs(key), **changes)  # type: ignore[arg-type]
    return query, query.to_wire()


def checked(packet: bytes, now: float | None = None) -> TsigResult | None:
    query = scan(packet)
    assert query is not None
    assert query.tsig_at
    return check(packet, query.tsig_at, KEYS, int(time.time() if now is None else now))


def plain_reply(query: dns.message.Message) -> bytes:
    header = query.id.to_bytes(2, "big") + b"\x84\0\0\1" + bytes(6)
    return header + b"\7example\3com\0\0\6\0\1"


@pytest.mark.parametrize("algorithm", TSIG_HASHES)
def test_dnspython_and_we_agree_in_both_directions(algorithm: str) -> None:
    key = TsigKey(KEY.name, algorithm, SECRET)
    query, packet = asked(key)
    query_at = find_tsig(packet)
    assert query_at
    found = check(packet, query_at, {key.name: key}, int(time.time()))
    assert found is not None
    assert found.error == 0
    assert found.chain is not None
    plain = plain_reply(query)
    signed = found.chain.sign(plain, int(time.time()))
    assert len(signed) == len(plain) + found.chain.octets
    reply = dns.message.from_wire(signed, keyring=theirs(key), request_mac=query.mac)
    assert reply.had_tsig


def test_a_stream_of_ours_is_one_chain_for_dnspython() -> None:
    query, packet = asked()
    found = checked(packet)
    assert found is not None
    assert found.chain is not None
    context = None
    for number in range(5):
        signed = found.chain.sign(plain_reply(query), int(time.time()))
        reply = dns.message.from_wire(
            signed,
            keyring=theirs(),
            request_mac=query.mac,
            multi=True,
            tsig_ctx=context,
            one_rr_per_rrset=True,
        )
        assert reply.had_tsig, number
        context = reply.tsig_ctx


def test_both_ends_of_a_conversation_of_ours_agree() -> None:
    query, _ = asked()
    client = Chain(KEY)
    request = client.sign(plain_reply(query)[:2] + bytes(2) + plain_reply(query)[4:], NOW)
    server = checked(request, NOW)
    assert server is not None
    assert server.chain is not None
    first, second, third = (plain_reply(query) + bytes(0) for _ in range(3))
    assert client.verify(server.chain.sign(first, NOW), NOW) == first
    assert client.is_complete
    # A message in the middle may be unsigned; the next MAC then covers it too (RFC 8945, section
    # 5.3.1).
    assert client.verify(second, NOW) == second
    assert not client.is_complete
    server.chain._unsigned.append(second)
    assert client.verify(server.chain.sign(third, NOW), NOW) == third
    assert client.is_complete


def test_a_client_trusts_nothing_else() -> None:
    def conversation() -> tuple[Chain, Chain, bytes]:
        query, _ = asked()
        client = Chain(KEY)
        plain = plain_reply(query)
        found = checked(client.sign(plain[:2] + bytes(2) + plain[4:], NOW), NOW)
        assert found is not None
        assert found.chain is not None
        return client, found.chain, plain

    client, server, plain = conversation()
    assert client.verify(plain, NOW) is None, "the first answer must be signed"
    assert client.verify(b"short", NOW) is None
    signed = server.sign(plain, NOW)
    assert client.verify(signed, NOW + 301) is None, "too late"
    assert client.verify(signed[:-1] + b"\1", NOW) is None, "malformed"
    altered = signed.replace(b"example", b"exbmple", 1)
    assert client.verify(altered, NOW) is None, "altered"
    other = Chain(TsigKey(from_text("other"), KEY.algorithm, SECRET), client._mac)
    assert client.verify(other.sign(plain, NOW), NOW) is None, "another key"
    assert (fault(plain), fault(signed[:-1] + b"\1"), fault(signed)) == ("", "", "")
    assert fault(server.sign(plain, NOW, error=BADSIG)) == "badsig"
    client, server, plain = conversation()
    late = server.sign(plain, NOW, error=BADTIME)
    assert (client.verify(late, NOW), fault(late)) == (None, "badtime")
    client, server, plain = conversation()
    assert client.verify(server.sign(plain, NOW), NOW) == plain
    for _ in range(99):
        assert client.verify(plain, NOW) == plain
    assert client.verify(plain, NOW) is None, "a hundred unsigned ones in a row"


def test_a_wrong_secret_is_reported_without_a_signature() -> None:
    query, packet = asked(TsigKey(KEY.name, KEY.algorithm, b"x" * 32))
    found = checked(packet)
    assert found is not None
    assert (found.error, found.chain) == (BADSIG, None)
    reply = refuse(plain_reply(query), found, NOW)
    with pytest.raises(dns.tsig.PeerBadSignature):
        dns.message.from_wire(reply, keyring=theirs(), request_mac=query.mac)


@pytest.mark.parametrize(
    "key",
    [TsigKey(KEY.name, "hmac-sha512", SECRET), None],
    ids=["another algorithm", "another name"],
)
def test_an_unknown_key_is_reported_without_a_signature(key: TsigKey | None) -> None:
    query = dns.message.make_query("example.com", "SOA")
    name = "fleet" if key else "unknown"
    query.use_tsig(dns.tsig.Key(name, SECRET, "hmac-sha512" if key else "hmac-sha256"))
    found = checked(query.to_wire())
    assert found is not None
    assert (found.error, found.chain) == (BADKEY, None)
    assert found.tsig.key == from_text(name)


@pytest.mark.parametrize(("late", "error"), [(300, 0), (301, BADTIME), (-300, 0), (-301, BADTIME)])
def test_clocks_may_differ_by_five_minutes(late: int, error: int) -> None:
    query = plain_reply(asked()[0])
    packet = Chain(KEY).sign(query[:2] + bytes(2) + query[4:], NOW)
    found = checked(packet, NOW + late)
    assert found is not None
    assert found.error == error


def test_a_wrong_time_is_reported_with_a_signature_and_our_own_time() -> None:
    query, packet = asked()
    found = checked(packet, time.time() + 1000)
    assert found is not None
    reply = refuse(plain_reply(query), found, NOW)
    with pytest.raises(dns.tsig.PeerBadTime):
        dns.message.from_wire(reply, keyring=theirs(), request_mac=query.mac)
    at = find_tsig(reply)
    assert at
    assert reply.endswith(b"\0\6" + NOW.to_bytes(6, "big"))


def _with_mac(octets: int) -> bytes:
    """Return a signed query whose correct MAC is truncated or zero-padded to `octets` bytes."""
    _, packet = asked()
    at = packet.index(b"\0\x20", packet.index(b"hmac-sha256"))
    mac = (packet[at + 2 : at + 34] + bytes(100))[:octets]
    changed = packet[:at] + octets.to_bytes(2, "big") + mac + packet[at + 34 :]
    # The TSIG record's RDLENGTH field directly precedes the algorithm name.
    rdlength = packet.index(b"\x0bhmac-sha256") - 2
    length = int.from_bytes(packet[rdlength : rdlength + 2], "big") + octets - 32
    return changed[:rdlength] + length.to_bytes(2, "big") + changed[rdlength + 2 :]


@pytest.mark.parametrize("octets", [16, 31])
def test_a_truncated_signature_is_refused_with_a_whole_one(octets: int) -> None:
    found = checked(_with_mac(octets))
    assert found is not None
    assert found.error == BADTRUNC
    assert found.chain is not None
    reply = refuse(plain_reply(asked()[0]), found, NOW)
    at = find_tsig(reply)
    assert at
    assert len(reply) == at + found.chain.octets


@pytest.mark.parametrize("octets", [0, 9, 15, 33])
def test_a_signature_of_an_impossible_length_is_malformed(octets: int) -> None:
    assert checked(_with_mac(octets)) is None


def test_a_truncated_wrong_signature_is_wrong() -> None:
    packet = bytearray(_with_mac(20))
    packet[-10] ^= 1
    found = checked(bytes(packet))
    assert found is not None
    assert found.error == BADSIG


_RDATA = b"\x0bhmac-sha256\0" + bytes(6) + b"\1\x2c" + b"\0\x20" + bytes(32) + bytes(6)


@pytest.mark.parametrize(
    "record",
    [
        b"\5fleet\0\0\xfa\0\1\0\0\0\0\0\x3d" + _RDATA,
        b"\5fleet\0\0\xfa\0\xff\0\0\0\1\0\x3d" + _RDATA,
        b"\xc0\xff\0\xfa\0\xff\0\0\0\0\0\x3d" + _RDATA,
        b"\5fleet\0\0\xfa\0\xff\0\0\0\0\0\x04" + b"\5hma",
        b"\5fleet\0\0\xfa\0\xff\0\0\0\0\0\x1c" + _RDATA[:28],
        b"\5fleet\0\0\xfa\0\xff\0\0\0\0\0\x31" + _RDATA[:49],
        b"\5fleet\0\0\xfa\0\xff\0\0\0\0\0\x3e" + _RDATA + b"x",
    ],
    ids=["class", "ttl", "owner", "algorithm", "short", "mac", "other"],
)
def test_malformed_records(record: bytes) -> None:
    query = plain_reply(asked()[0])
    packet = query[:2] + bytes(2) + query[4:10] + b"\0\1" + query[12:] + record
    assert checked(packet) is None


def test_the_signature_covers_the_original_id() -> None:
    _, packet = asked()
    forwarded = b"\x12\x34" + packet[2:]
    found = checked(forwarded)
    assert found is not None
    assert found.error == 0
