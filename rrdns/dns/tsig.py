"""TSIG (RFC 8945): signs and verifies messages with a secret that two servers share.

A `Chain` is one exchange, seen from either side: each message's MAC covers the previous MAC.
"""

import hmac
import struct
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Final

from rrdns.dns.query import HEADER_BYTES, find_tsig, read_name
from rrdns.features.secondaries.model import TSIG_HASHES, TsigKey
from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import TSIG

BADSIG: Final = 16
BADKEY: Final = 17
BADTIME: Final = 18
BADTRUNC: Final = 22
ERROR_MNEMONICS: Final = {
    BADSIG: "BADSIG",
    BADKEY: "BADKEY",
    BADTIME: "BADTIME",
    BADTRUNC: "BADTRUNC",
}
FUDGE_SECONDS: Final = 300

_WIRE_NAMES: Final = {algorithm: from_text(algorithm) for algorithm in TSIG_HASHES}
_MAC_BYTES: Final = {"hmac-sha256": 32, "hmac-sha384": 48, "hmac-sha512": 64}
_MIN_MAC_BYTES = 10
_CLASS_ANY = 255
# A response may have at most this many unsigned messages in a row (RFC 8945, section 5.3.1).
_MAX_UNSIGNED = 99


@dataclass(frozen=True, slots=True)
class Tsig:
    """The fields of a TSIG record (RFC 8945, section 4.2); times are unix seconds."""

    key: Name
    algorithm: Name
    signed_at: int
    fudge_seconds: int
    mac: bytes
    original_id: int
    error: int
    other: bytes


def _detach(message: bytes, at: int) -> tuple[bytes, Tsig] | None:
    """Split a message into its signed form and the TSIG at offset `at`; None if malformed."""
    found = read_name(message, at)
    if found is None:
        return None
    key, position = found
    # No bounds check is needed here: the query parser has validated all record lengths.
    rrtype, rrclass, ttl, _length = struct.unpack_from("!HHIH", message, position)
    named = read_name(message, position + 10)
    if rrtype != TSIG or rrclass != _CLASS_ANY or ttl or named is None:
        return None
    algorithm, position = named
    rest = message[position:]
    if len(rest) < 16:
        return None
    high, low, fudge, mac_bytes = struct.unpack_from("!HIHH", rest)
    if len(rest) < 16 + mac_bytes:
        return None
    mac = rest[10 : 10 + mac_bytes]
    original_id, error, other_bytes = struct.unpack_from("!3H", rest, 10 + mac_bytes)
    other = rest[16 + mac_bytes :]
    if len(other) != other_bytes:
        return None
    tsig = Tsig(key, algorithm, high << 32 | low, fudge, mac, original_id, error, other)
    additional = int.from_bytes(message[10:12], "big") - 1
    header = original_id.to_bytes(2, "big") + message[2:10] + additional.to_bytes(2, "big")
    return header + message[HEADER_BYTES:at], tsig


def _times(tsig: Tsig) -> bytes:
    return tsig.signed_at.to_bytes(6, "big") + tsig.fudge_seconds.to_bytes(2, "big")


def _variables(tsig: Tsig) -> bytes:
    """Return the fields of a TSIG record that its own MAC covers (RFC 8945, section 4.3.3)."""
    return (
        tsig.key
        + struct.pack("!HI", _CLASS_ANY, 0)
        + tsig.algorithm
        + _times(tsig)
        + struct.pack("!2H", tsig.error, len(tsig.other))
        + tsig.other
    )


def _record(tsig: Tsig) -> bytes:
    rdata = (
        tsig.algorithm
        + _times(tsig)
        + len(tsig.mac).to_bytes(2, "big")
        + tsig.mac
        + struct.pack("!3H", tsig.original_id, tsig.error, len(tsig.other))
        + tsig.other
    )
    return tsig.key + struct.pack("!HHIH", TSIG, _CLASS_ANY, 0, len(rdata)) + rdata


def _attached(message: bytes, tsig: Tsig) -> bytes:
    additional = int.from_bytes(message[10:12], "big") + 1
    head = message[:10] + additional.to_bytes(2, "big")
    return head + message[HEADER_BYTES:] + _record(tsig)


def _mac(key: TsigKey, data: bytes) -> bytes:
    return hmac.digest(key.secret, data, TSIG_HASHES[key.algorithm])


class Chain:
    """One exchange that is signed with a key: a request, then the messages of its response.

    The client signs its request and verifies the response. The server gets its Chain from `check`,
    and signs the response. Signing makes a message longer by `octets` bytes.
    """

    def __init__(self, key: TsigKey, mac: bytes = b"") -> None:
        self.key = key
        self._algorithm = _WIRE_NAMES[key.algorithm]
        self.octets = len(key.name) + len(self._algorithm) + 26 + _MAC_BYTES[key.algorithm]
        self._mac = mac
        self._answers = 0
        self._unsigned: list[bytes] = []

    def _digest(self, message: bytes, tsig: Tsig) -> bytes:
        """Return the MAC of the next message, whose TSIG record will be `tsig`."""
        before = len(self._mac).to_bytes(2, "big") + self._mac if self._mac else b""
        # After the first answer only the times of a TSIG are signed (RFC 8945, section 5.3.1).
        end = _times(tsig) if self._answers else _variables(tsig)
        return _mac(self.key, b"".join((before, *self._unsigned, message, end)))

    def _go_on(self, mac: bytes) -> None:
        self._answers += bool(self._mac)
        self._mac = mac
        self._unsigned.clear()

    def sign(self, message: bytes, unix_now: int, *, error: int = 0, other: bytes = b"") -> bytes:
        """Return the next outgoing message with its TSIG record appended."""
        ident = int.from_bytes(message[:2], "big")
        tsig = Tsig(
            self.key.name, self._algorithm, unix_now, FUDGE_SECONDS, b"", ident, error, other
        )
        self._go_on(self._digest(message, tsig))
        return _attached(message, replace(tsig, mac=self._mac))

    @property
    def is_complete(self) -> bool:
        """Whether the last message was signed, as the last one of an answer must be."""
        return not self._unsigned

    def verify(self, message: bytes, unix_now: int) -> bytes | None:
        """Return the next response message without its TSIG, or None if verification fails.

        Messages between two signed ones may be unsigned (see `is_complete`), but not the first.
        """
        at = find_tsig(message)
        if at == 0 and self._answers and len(self._unsigned) < _MAX_UNSIGNED:
            self._unsigned.append(message)
            return message
        found = _detach(message, at) if at else None
        if found is None:
            return None
        plain, tsig = found
        is_ours = tsig.key == self.key.name and tsig.algorithm == self._algorithm
        if not is_ours or not hmac.compare_digest(self._digest(plain, tsig), tsig.mac):
            return None
        if tsig.error or abs(unix_now - tsig.signed_at) > tsig.fudge_seconds:
            return None
        self._go_on(tsig.mac)
        return message[:2] + plain[2:]


def fault(answer: bytes) -> str:
    """Return the TSIG error of a response that failed verification; empty if there is none.

    A server without TSIG, such as a resolver, may echo the request's record, which has no error.
    """
    at = find_tsig(answer)
    found = _detach(answer, at) if at else None
    return "" if found is None else ERROR_MNEMONICS.get(found[1].error, "").lower()


@dataclass(frozen=True, slots=True)
class TsigResult:
    """The result of verifying a request's TSIG; `chain` signs the response if the key is known.

    `error` is 0 or one of BADSIG, BADKEY, BADTIME and BADTRUNC.
    """

    tsig: Tsig
    error: int
    chain: Chain | None = None


def check(
    message: bytes, at: int, keys: Mapping[Name, TsigKey], unix_now: int
) -> TsigResult | None:
    """Verify a request whose TSIG begins at `at` (RFC 8945, section 5.2); None means FORMERR."""
    found = _detach(message, at)
    if found is None:
        return None
    plain, tsig = found
    key = keys.get(tsig.key)
    if key is None or tsig.algorithm != _WIRE_NAMES[key.algorithm]:
        return TsigResult(tsig, BADKEY)
    whole = _MAC_BYTES[key.algorithm]
    if not max(_MIN_MAC_BYTES, whole // 2) <= len(tsig.mac) <= whole:
        return None
    mac = _mac(key, plain + _variables(tsig))
    if not hmac.compare_digest(mac[: len(tsig.mac)], tsig.mac):
        return TsigResult(tsig, BADSIG)
    chain = Chain(key, tsig.mac)
    if abs(unix_now - tsig.signed_at) > tsig.fudge_seconds:
        return TsigResult(tsig, BADTIME, chain)
    return TsigResult(tsig, BADTRUNC if len(tsig.mac) < whole else 0, chain)


def refuse(reply: bytes, checked: TsigResult, unix_now: int) -> bytes:
    """Return the reply to a request whose TSIG has an error (RFC 8945, section 5.3.2).

    The reply is signed unless the key or the MAC was wrong.
    """
    tsig, error = checked.tsig, checked.error
    if checked.chain is None:
        ident = int.from_bytes(reply[:2], "big")
        return _attached(reply, replace(tsig, mac=b"", original_id=ident, error=error, other=b""))
    if error == BADTIME:
        # Sign with the client's time, so that it can verify the reply. Our time goes into Other
        # Data.
        other = unix_now.to_bytes(6, "big")
        return checked.chain.sign(reply, tsig.signed_at, error=error, other=other)
    return checked.chain.sign(reply, unix_now, error=error)
