"""Answer templates for the domains of a signed profile, which differ in name and signatures.

RRSIG and NSEC contain the apex uncompressed (RFC 4034, sections 3.1.7 and 4.1.1), so later offsets
vary by domain. A template is a list of steps, each constant bytes followed by a per-domain field.
It is derived from one sample answer of the responder and verified against further samples.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import IntEnum

from rrdns.dns.message import EncodedReply
from rrdns.dns.query import HEADER_BYTES, MAX_POINTER, POINTER, pointer_to
from rrdns.model.names import MAX_NAME_BYTES, Name, labels
from rrdns.model.presignatures import FIRST_SIGNATURE, LAYOUT_BYTES, SIGNATURE_BYTES
from rrdns.model.rrtypes import NSEC, RRSIG

# The size of a record's fixed fields: type, class, TTL and RDATA length.
_RECORD_BYTES = 10
# Offsets of the label count, the times and the signer's name in RRSIG RDATA (RFC 4034, section
# 3.1).
_LABELS_AT, _TIMES_AT, _SIGNER_AT = 3, 8, 18


class Kind(IntEnum):
    """The per-domain field that a step appends to its constant bytes, given `Step.value`."""

    END = 0  # no field: the template ends here
    APEX = 1  # the domain's apex name
    # A slice of the domain's precomputed signatures: `value >> 16` bytes at offset `value &
    # 0xFFFF`.
    PRESIGNATURE = 2
    LENGTH = 3  # A two-byte length field: `value` plus the length of the domain's apex.
    LABELS = 4  # An RRSIG's label count: `value` plus the number of labels in the apex.
    # A compression pointer into the answer body. `value` is the target's offset if the apex names
    # before it are not counted.
    OWN = 5
    QNAME = 6  # a compression pointer into the QNAME, `value` bytes before the apex


@dataclass(frozen=True, slots=True)
class Step:
    """One step of a template: constant bytes, followed by a per-domain field.

    For the kind OWN, `apexes` is the number of copies of the apex before the pointer's target.
    """

    octets: bytes
    kind: Kind
    value: int = 0
    apexes: int = 0


@dataclass(frozen=True, slots=True)
class PresignedAnswer:
    """A template for the records of a signed answer, shared by the domains of a profile.

    It fits precomputed signatures with this `layout`. `octets` is the length of the body without
    the apex names in it, and `apexes` is the number of those names.
    """

    layout: bytes
    steps: tuple[Step, ...]
    octets: int
    apexes: int

    def at(self, name_bytes: int, apex: Name, presignature: bytes) -> bytes | None:
        """Render the body for a QNAME length and an apex; None if the layout does not match."""
        if not presignature.startswith(self.layout):
            return None
        body_start, apex_at = HEADER_BYTES + name_bytes + 4, HEADER_BYTES + name_bytes
        apex_at -= len(apex)
        body = bytearray()
        for step in self.steps:
            body += step.octets
            kind, value = step.kind, step.value
            if kind is Kind.PRESIGNATURE:
                start = value & 0xFFFF
                body += presignature[start : start + (value >> 16)]
            elif kind is Kind.APEX:
                body += apex
            elif kind is Kind.LENGTH:
                body += (value + len(apex)).to_bytes(2, "big")
            elif kind is Kind.LABELS:
                body.append(value + len(labels(apex)))
            elif kind is Kind.OWN:
                target = body_start + value + step.apexes * len(apex)
                body += pointer_to(target)
            elif kind is Kind.QNAME:
                body += pointer_to(apex_at - value)
        return bytes(body)


@dataclass(frozen=True, slots=True)
class Sample:
    """A sample answer to derive a template from, with its QNAME, apex and signatures."""

    name: Name
    apex: Name
    presignature: bytes
    encoded: EncodedReply

    @property
    def body_start(self) -> int:
        """The offset of the first record after the question."""
        return HEADER_BYTES + len(self.name) + 4


def presigned(samples: Sequence[Sample]) -> PresignedAnswer | None:
    """Return a template that reproduces all sample answers, or None if there is none.

    There is none if the answers differ in more than the per-domain fields, need a signature that is
    not precomputed, or could be too long for compression pointers.
    """
    found = _read(samples[0])
    if found is None:
        return None
    for sample in samples:
        body = found.at(len(sample.name), sample.apex, sample.presignature)
        if body != sample.encoded.wire[sample.body_start :]:
            return None
    longest = HEADER_BYTES + 2 * MAX_NAME_BYTES + found.octets + found.apexes * MAX_NAME_BYTES
    return found if longest <= MAX_POINTER else None


# A per-domain field in a sample: offset, length, and the `kind`, `value` and `apexes` of its step.
_Mark = tuple[int, int, Kind, int, int]


def _read(sample: Sample) -> PresignedAnswer | None:
    wire, start, apex_bytes = sample.encoded.wire, sample.body_start, len(sample.apex)
    marks: list[_Mark] = []
    for rrtype, rdata, end in _records(wire, start):
        if rrtype not in (RRSIG, NSEC):
            continue
        depth = len(labels(sample.apex))
        marks.append((rdata - 2, 2, Kind.LENGTH, end - rdata - apex_bytes, 0))
        if rrtype == NSEC:
            marks.append((wire.index(sample.apex, rdata), apex_bytes, Kind.APEX, 0, 0))
            continue
        place = _place(sample.presignature, wire[end - SIGNATURE_BYTES : end])
        if place is None:
            return None
        times = 8 << 16 | LAYOUT_BYTES
        ours = SIGNATURE_BYTES << 16 | place
        marks += (
            (rdata + _LABELS_AT, 1, Kind.LABELS, wire[rdata + _LABELS_AT] - depth, 0),
            (rdata + _TIMES_AT, 8, Kind.PRESIGNATURE, times, 0),
            (rdata + _SIGNER_AT, apex_bytes, Kind.APEX, 0, 0),
            (end - SIGNATURE_BYTES, SIGNATURE_BYTES, Kind.PRESIGNATURE, ours, 0),
        )
    apexes = sorted(offset for offset, _, kind, _, _ in marks if kind is Kind.APEX)
    apex_at = HEADER_BYTES + len(sample.name) - apex_bytes
    for offset in sample.encoded.pointers:
        target = int.from_bytes(wire[offset : offset + 2], "big") & MAX_POINTER
        if target >= start:
            before = sum(each < target for each in apexes)
            value = target - start - before * apex_bytes
            marks.append((offset, 2, Kind.OWN, value, before))
        elif target > HEADER_BYTES:
            marks.append((offset, 2, Kind.QNAME, apex_at - target, 0))
    steps, end = [], start
    for offset, size, kind, value, before in sorted(marks):
        steps.append(Step(wire[end:offset], kind, value, before))
        end = offset + size
    steps.append(Step(wire[end:], Kind.END))
    size_bytes = len(wire) - start - len(apexes) * apex_bytes
    return PresignedAnswer(
        sample.presignature[:LAYOUT_BYTES], tuple(steps), size_bytes, len(apexes)
    )


def _records(wire: bytes, start: int) -> Iterator[tuple[int, int, int]]:
    """Yield the type of each record, and where its RDATA begins and ends."""
    while start < len(wire):
        while 0 < wire[start] < POINTER:
            start += 1 + wire[start]
        start += 2 if wire[start] else 1
        rdata = start + _RECORD_BYTES
        end = rdata + int.from_bytes(wire[rdata - 2 : rdata], "big")
        yield int.from_bytes(wire[start : start + 2], "big"), rdata, end
        start = end


def _place(presignature: bytes, signature: bytes) -> int | None:
    """Return the offset of a signature among a domain's precomputed ones, or None if absent."""
    places = range(FIRST_SIGNATURE, len(presignature), SIGNATURE_BYTES)
    return next((place for place in places if presignature.startswith(signature, place)), None)
