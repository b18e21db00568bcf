"""Parses an AXFR or IXFR response, message by message, into a new version of the zone.

The whole response is validated before any of it is used (RFC 5936, section 2.2; RFC 1995, section
4). Only the closing SOA marks the end; nothing else shows whether more messages follow.
"""

import struct
from dataclasses import dataclass, field
from enum import Enum, StrEnum, auto

from rrdns.dns.query import HEADER_BYTES, POINTER, read_name
from rrdns.dns.unpacking import unpacked
from rrdns.features.primaries.model import PrimarySettings
from rrdns.features.primaries.queries import expires_in
from rrdns.features.primaries.versions import ZoneVersion
from rrdns.features.secondaries.differences import Owned, Rrsets, apply, serial_of
from rrdns.model.canonical import canonical_rdata
from rrdns.model.names import Name, Prefix, is_below, to_text
from rrdns.model.rrtypes import CLASS_IN, IXFR, META_TYPES, RCODE_MNEMONICS, SOA, type_text
from rrdns.model.serials import is_newer
from rrdns.model.zones import RRset

_QR, _TC = 0x8000, 0x0200
_MAX_REMARKS = 10
_NO_SOA = "the answer does not begin with the SOA"


class Fault(StrEnum):
    """Why a transfer failed; the values are used as a metric label."""

    UNREACHABLE = "unreachable"
    TIMEOUT = "timeout"
    REFUSED = "refused"
    KEY = "key"
    INVALID = "invalid"
    LARGE = "large"
    SERIAL = "serial"


class TransferError(Exception):
    """A failed transfer; the message is written for the operator.

    If the transfer failed because the primaries' serial is older than the local one, `serial` holds
    the primaries' serial.
    """

    def __init__(self, fault: Fault, text: str, serial: int | None = None) -> None:
        super().__init__(text)
        self.fault = fault
        self.serial = serial


class _Phase(Enum):
    """The part of a transfer response that the parser expects next."""

    FIRST = auto()
    SECOND = auto()
    WHOLE = auto()
    REMOVED = auto()
    ADDED = auto()
    END = auto()


@dataclass(slots=True)
class _Step:
    """One change of an IXFR: what it removes and adds, and the serial that it leads to."""

    removed: list[Owned] = field(default_factory=list)
    added: list[Owned] = field(default_factory=list)
    serial: int = 0


class PrimaryTransfer:
    """Parses one transfer response; pass each message to `take`, with its TSIG removed.

    - `known`: the local version of the zone.
    - `version`: the new version, once `take` has returned True. None if the primary has nothing
      newer.
    - `is_incremental`: the response held only changes.
    - `left_out`: describes the records that were ignored because they do not belong in the zone.
    - `expires_in`: the seconds until the primary's copy expires, or None if the primary did not
      say.
    """

    def __init__(
        self,
        zone: Name,
        rrtype: int,
        ident: int,
        bounds: PrimarySettings,
        known: ZoneVersion | None = None,
    ) -> None:
        self.version: ZoneVersion | None = None
        self.is_incremental = False
        self.expires_in: int | None = None
        self._left_out: dict[str, None] = {}
        self._zone = zone
        self._rrtype = rrtype
        self._ident = ident
        self._bounds = bounds
        self._known = known
        self._phase = _Phase.FIRST
        self._soa = RRset(SOA, 0, ())
        self._serial = 0
        self._records = self._received_bytes = 0
        self._sets: dict[tuple[Prefix, int], tuple[int, dict[bytes, None]]] = {}
        self._steps: list[_Step] = []

    @property
    def left_out(self) -> tuple[str, ...]:
        """A description of each ignored record, for the operator; the number is limited."""
        return tuple(self._left_out)

    def take(self, message: bytes) -> bool:
        """Read the next message; return whether it was the last one. Raises TransferError."""
        position, answers = self._start(message)
        if self._phase is _Phase.FIRST and not answers:
            # A server without IXFR support may send one empty answer and nothing after it.
            raise _invalid("the answer is empty")
        self._received_bytes += len(message)
        self._records += answers
        bounds = self._bounds
        if self._records > bounds.max_records:
            raise _large(f"over {bounds.max_records} records: see transfers.max_records")
        if self._received_bytes > bounds.max_octets:
            raise _large(f"over {bounds.max_octets} bytes: see transfers.max_octets")
        if self._phase is _Phase.FIRST:
            self.expires_in = expires_in(message, position)
        owners: dict[bytes, Prefix | None] = {}
        for _ in range(answers):
            if self._is_over():
                self.version = None
                raise _invalid("there are records after the last SOA")
            position = self._read(message, position, owners)
            if self._is_over() and self.version is None:
                # The primary has no newer version, so the rest of the response does not matter.
                return True
        return self._is_over()

    def _is_over(self) -> bool:
        return self._phase is _Phase.END

    def _start(self, message: bytes) -> tuple[int, int]:
        """Validate header and question; return the answer section's offset and record count."""
        if len(message) < HEADER_BYTES:
            raise _invalid("a message is shorter than a header")
        ident, flags, questions, answers = struct.unpack_from("!4H", message)
        if ident != self._ident or not flags & _QR or flags & _TC or questions > 1:
            raise _invalid("a message is not a response to the query")
        rcode = flags & 15
        if rcode:
            mnemonic = RCODE_MNEMONICS.get(rcode, f"RCODE {rcode}")
            raise TransferError(Fault.REFUSED, f"it answers {mnemonic}")
        if not questions:
            return HEADER_BYTES, answers
        qname = read_name(message, HEADER_BYTES)
        if qname is None or qname[0] != self._zone:
            raise _invalid("a message answers another question")
        return qname[1] + 4, answers

    def _read(self, message: bytes, position: int, owners: dict[bytes, Prefix | None]) -> int:
        """Read one record, and return where the next one begins."""
        owner, at = self._owner(message, position, owners)
        end = at + 10
        if end <= len(message):
            rrtype, rrclass, ttl, length = struct.unpack_from("!HHIH", message, at)
            end += length
        if end > len(message):
            raise _invalid("a message ends in the middle of a record")
        if owner is None or (owner and rrtype == SOA):
            self._leave_out(message, position, rrtype)
            return end
        if rrclass != CLASS_IN:
            raise _invalid(f"{self._shown(owner, rrtype)} is of class {rrclass}, not IN")
        if rrtype in META_TYPES:
            raise _invalid(
                f"{self._shown(owner, rrtype)} has a record type that is not allowed in a zone"
            )
        rdata = unpacked(message, at + 10, end, rrtype)
        if rdata is None:
            raise _invalid(f"the data of {self._shown(owner, rrtype)} is malformed")
        # A TTL with the highest bit set is treated as 0 (RFC 2181, section 8).
        ttl_seconds = 0 if ttl >> 31 else ttl
        if rrtype != SOA:
            self._add(owner, rrtype, ttl_seconds, rdata)
        else:
            self._take_soa(RRset(SOA, ttl_seconds, (rdata,)))
        return end

    def _leave_out(self, message: bytes, position: int, rrtype: int) -> None:
        """Ignore a record outside the zone or an SOA below the apex, as BIND does."""
        if self._phase is _Phase.FIRST:
            raise _invalid(_NO_SOA)
        parsed = read_name(message, position)
        if parsed is not None and len(self._left_out) < _MAX_REMARKS:
            where = "below" if is_below(parsed[0], self._zone) else "outside of"
            shown = f"{to_text(parsed[0])} {type_text(rrtype)}"
            self._left_out[f"{shown} is left out: it is {where} {to_text(self._zone)}"] = None

    def _owner(
        self, message: bytes, position: int, owners: dict[bytes, Prefix | None]
    ) -> tuple[Prefix | None, int]:
        """Return the owner of a record, relative to the zone, and the offset after its name.

        The owner is None outside of the zone.
        """
        # Most owner names are compression pointers, often the same one, so cache them.
        pointer = message[position : position + 2]
        if pointer in owners:
            return owners[pointer], position + 2
        parsed = read_name(message, position)
        if parsed is None:
            raise _invalid("a record has no valid owner name")
        name, at = parsed
        is_inside = is_below(name, self._zone)
        owner = name[: len(name) - len(self._zone)] if is_inside else None
        if pointer[0] >= POINTER:
            owners[pointer] = owner
        return owner, at

    def _shown(self, owner: Prefix, rrtype: int) -> str:
        return f"{to_text(owner + self._zone)} {type_text(rrtype)}"

    def _add(self, owner: Prefix, rrtype: int, ttl_seconds: int, rdata: bytes) -> None:
        """Add a non-SOA record to the full zone or to the current IXFR step."""
        if self._phase is _Phase.FIRST:
            raise _invalid(_NO_SOA)
        if self._phase in (_Phase.REMOVED, _Phase.ADDED):
            step = self._steps[-1]
            changes = step.removed if self._phase is _Phase.REMOVED else step.added
            changes.append((owner, RRset(rrtype, ttl_seconds, (rdata,))))
            return
        self._phase = _Phase.WHOLE
        lowest, rdatas = self._sets.setdefault((owner, rrtype), (ttl_seconds, {}))
        rdatas[rdata] = None
        if ttl_seconds < lowest:
            # RFC 2181, section 5.2: the lowest TTL of a set counts.
            self._sets[owner, rrtype] = ttl_seconds, rdatas

    def _take_soa(self, soa: RRset) -> None:
        """Advance the parser on an SOA, which delimits the transfer and each IXFR step."""
        serial, phase = serial_of(soa.rdatas[0]), self._phase
        if phase is _Phase.FIRST:
            self._begin(soa, serial)
        elif phase is _Phase.SECOND and self._is_ixfr_from(serial):
            self.is_incremental = True
            self._steps.append(_Step())
            self._phase = _Phase.REMOVED
        elif phase is _Phase.REMOVED:
            self._steps[-1].serial = serial
            self._phase = _Phase.ADDED
        elif phase is _Phase.ADDED and serial == self._steps[-1].serial != self._serial:
            self._steps.append(_Step())
            self._phase = _Phase.REMOVED
        elif _comparable(soa) != _comparable(self._soa):
            raise _invalid(f"a SOA with the serial {serial} appears in the middle of the transfer")
        else:
            self._finish()

    def _is_ixfr_from(self, serial: int) -> bool:
        known = self._known
        return self._rrtype == IXFR and known is not None and known.serial == serial

    def _begin(self, soa: RRset, serial: int) -> None:
        self._soa, self._serial, self._phase = soa, serial, _Phase.SECOND
        known = self._known
        if known is None:
            return
        if serial == known.serial:
            self._phase = _Phase.END
        elif not is_newer(serial, known.serial):
            text = (
                f"the primary's serial {serial} is older than the local serial {known.serial}:"
                " rrdns accepts the older serial once all primaries have reported it for some"
                " seconds"
            )
            raise TransferError(Fault.SERIAL, text, serial)

    def _finish(self) -> None:
        rrsets: Rrsets | None
        if self._steps:
            rrsets = None if self._known is None else self._known.rrsets
            for step in self._steps:
                rrsets = None if rrsets is None else apply(rrsets, step.removed, step.added)
            if rrsets is None:
                raise _invalid(
                    "the incremental transfer (IXFR) does not match the local copy of the zone"
                )
        else:
            rrsets = {
                key: RRset(key[1], ttl_seconds, tuple(rdatas))
                for key, (ttl_seconds, rdatas) in self._sets.items()
            }
        if sum(len(rrset.rdatas) for rrset in rrsets.values()) > self._bounds.max_records:
            raise _large(f"over {self._bounds.max_records} records: see transfers.max_records")
        self.version, self._phase = ZoneVersion(self._soa, rrsets), _Phase.END


def _comparable(soa: RRset) -> bytes:
    return canonical_rdata(SOA, soa.rdatas[0])


def _invalid(text: str) -> TransferError:
    return TransferError(Fault.INVALID, text)


def _large(text: str) -> TransferError:
    return TransferError(Fault.LARGE, text)
