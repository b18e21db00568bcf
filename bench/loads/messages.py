"""Builds DNS queries in wire format, including those that dnsperf's text format cannot express."""

import struct
from pathlib import Path

TYPES = {"A": 1, "TXT": 16, "MX": 15, "AAAA": 28, "ANY": 255}
CLASS_IN, CLASS_CH = 1, 3
# An OPT record with the DO bit and a UDP payload size of 1232 bytes.
_DNSSEC_OK = struct.pack("!BHHIH", 0, 41, 1232, 0x8000, 0)
DELEGATED = "away.example.com"


def message(
    ident: int, name: str, rrtype: str, rrclass: int = CLASS_IN, *, dnssec_ok: bool = False
) -> bytes:
    """Return a query as dnsperf sends it (no EDNS, RD=0), or with the DO bit if `dnssec_ok`."""
    labels = b"".join(
        bytes([len(label)]) + label.encode("ascii") for label in name.rstrip(".").split(".")
    )
    header = struct.pack("!6H", ident, 0, 1, 0, 0, dnssec_ok)
    question = labels + b"\0" + struct.pack("!2H", TYPES[rrtype], rrclass)
    return header + question + (_DNSSEC_OK if dnssec_ok else b"")


def framed(packet: bytes) -> bytes:
    """Prefix a message with its length, as TCP and dnsperf's binary format require."""
    return struct.pack("!H", len(packet)) + packet


def misses() -> list[bytes]:
    """Return queries for which rrdns has no precompiled answer.

    They are: ANY for a host, class CH, a missing second question, trailing bytes, a label longer
    than the packet, and a name below a delegation.
    """
    good = message(0, "mx1.example.com", "A")
    return [
        message(0, "mx1.example.com", "ANY"),
        message(0, "version.bind", "TXT", CLASS_CH),
        good[:5] + b"\2" + good[6:],
        good + b"\0",
        good[:12] + b"\x3f" + good[13:],
        message(0, f"host.{DELEGATED}", "A"),
    ]


def read_queries(path: Path) -> list[tuple[str, str]]:
    """Read (name, type) pairs from a file in dnsperf's text format."""
    queries = []
    for line in path.read_text().splitlines():
        name, rrtype = line.split()
        queries.append((name, rrtype))
    return queries
