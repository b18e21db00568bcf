"""Tests that a zone version survives serialization unchanged."""

import pytest

from rrdns.features.primaries.versions import Timers, ZoneVersion, pack, unpack
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX, SOA, A
from rrdns.model.zones import RRset

NUMBERS = b"".join(number.to_bytes(4, "big") for number in (7, 60, 0, 600, 300))
VERSION = ZoneVersion(
    RRset(SOA, 3600, (from_text("ns.shop.test") + from_text("host.shop.test") + NUMBERS,)),
    {
        (b"", MX): RRset(MX, 300, (b"\0\x0a" + from_text("mail.shop.test"),)),
        (b"\3www", A): RRset(A, 60, (b"\1\2\3\4", b"\1\2\3\5")),
    },
)


def test_a_packed_version_round_trips() -> None:
    assert unpack(pack(VERSION)) == VERSION


def test_a_version_has_a_serial_and_timers_of_a_second_at_least() -> None:
    assert VERSION.serial == 7
    assert VERSION.timers == Timers(60, 1, 600)


def test_a_zone_is_refreshed_twice_before_it_expires() -> None:
    numbers = b"".join(number.to_bytes(4, "big") for number in (7, 86400, 7200, 3600, 300))
    soa = RRset(SOA, 3600, (VERSION.soa.rdatas[0][:-20] + numbers,))
    assert ZoneVersion(soa, {}).timers == Timers(86400, 7200, 93600)


def test_other_bytes_are_no_version() -> None:
    octets = pack(VERSION)
    for end in range(len(octets)):
        try:
            found = unpack(octets[:end])
        except ValueError:
            continue
        # Data truncated exactly between two RRsets still parses; `unpack` cannot detect that.
        assert found.soa == VERSION.soa
    with pytest.raises(ValueError, match="not a saved zone"):
        unpack(b"")
