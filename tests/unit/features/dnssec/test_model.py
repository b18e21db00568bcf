"""Tests lookups in a zone's NSEC chain."""

from support.worlds.signing import signed
from support.worlds.snapshots import contents, snapshot

from rrdns.features.dnssec.model import Link
from rrdns.model.names import from_text

APEX = from_text("test.")
SIGNED = signed(snapshot({"test.": contents("b TXT x\nd TXT x\n", "test.")})).signed[APEX]


def test_a_link_names_the_next_owner_and_the_types_for_some_families() -> None:
    link = Link(b"\1a", b"\1b", 60, (b"none", b"v4", b"v6", b"both"))
    assert link.rdata(APEX) == b"\1b\4test\0none"
    assert link.rdata(APEX, 3) == b"\1b\4test\0both"


def test_a_link_covers_its_owner_and_the_gap_after_it() -> None:
    owners = {
        prefix: SIGNED.link_at(prefix).owner for prefix in (b"", b"\1a", b"\1b", b"\1c", b"\1e")
    }
    assert owners == {b"": b"", b"\1a": b"", b"\1b": b"\1b", b"\1c": b"\1b", b"\1e": b"\1d"}
    # The canonical order is by labels from the right (RFC 4034, section 6.1).
    assert SIGNED.link_at(b"\1z\1b").owner == b"\1b"
    assert SIGNED.link_at(b"\1a\1d").owner == b"\1d"
