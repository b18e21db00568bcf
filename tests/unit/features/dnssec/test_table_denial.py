"""Tests the precompiled denials of a signed zone: one per NSEC gap and closest encloser."""

import pytest
from support.worlds.signing import signed
from support.worlds.snapshots import contents, host, snapshot

from rrdns.features.dnssec import table_denial as denial
from rrdns.features.dnssec.table_denial import denial_of
from rrdns.model.names import from_text
from rrdns.table.table import Denial
from rrdns.table.templates import proved_absence

APEX = from_text("test.")


def denial_for(text: str) -> Denial | None:
    world = signed(snapshot({"test.": contents(text, "test.")}))
    zone, signer = world.zones[APEX], world.signed[APEX]
    return denial_of(
        zone.contents,
        signer,
        lambda prefix, rrtype: proved_absence(world, prefix + APEX, APEX, rrtype),
    )


def gaps(text: str) -> set[tuple[int, bytes]]:
    found = denial_for(text)
    assert found is not None
    return set(found.nodes)


def test_each_gap_has_its_enclosers() -> None:
    # The NSEC chain is: test., b.test., c.b.test., d.test.
    assert gaps("b TXT x\nc.b TXT x\nd TXT x\n") == {
        (0, b""),
        (1, b"\1b"),
        (2, b"\1c\1b"), (2, b"\1b"), (2, b""),
        (3, b"\1d"), (3, b""),
    }  # fmt: skip


@pytest.mark.parametrize("text", ["b NS ns.other.test.\n", "b DNAME other.test.\n"])
def test_nothing_is_denied_below_delegations_and_redirections(text: str) -> None:
    assert b"\1b" not in {encloser for _, encloser in gaps(text)}


def test_a_wildcard_answers_in_each_gap_below_its_encloser() -> None:
    found = denial_for("*.b TXT x\nc.b TXT x\n*.d CNAME b\n")
    assert found is not None
    below = {gap: node for (gap, encloser), node in found.nodes.items() if encloser == b"\1b"}
    assert len(below) == 3
    assert all(len(node.entries) == 1 and node.nodata is not None for node in below.values())
    # A wildcard CNAME has no precompiled answer for other types: the responder follows the CNAME.
    aliases = [node for (_, encloser), node in found.nodes.items() if encloser == b"\1d"]
    assert aliases
    assert all(node.nodata is None for node in aliases)


def test_a_large_zone_is_left_to_the_responder(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(denial, "MAX_LINKS", 2)
    assert denial_for("b TXT x\n") is not None
    assert denial_for("b TXT x\nc TXT x\n") is None


def test_a_name_that_is_too_long_is_not_queried() -> None:
    world = signed(snapshot({"test.": contents("", "test.")}))
    assert proved_absence(world, (b"\x3f" + b"x" * 63) * 4 + APEX, APEX) is None


def test_a_wildcard_of_addresses_that_rotate_is_left_to_the_responder() -> None:
    hosts = {"*.b": host("*.b.test.", "192.0.2.1")}
    world = signed(snapshot({"test.": contents("b TXT x\n", "test.", hosts)}))
    zone, signer = world.zones[APEX], world.signed[APEX]
    found = denial_of(
        zone.contents,
        signer,
        lambda prefix, rrtype: proved_absence(world, prefix + APEX, APEX, rrtype),
    )
    assert found is not None
    assert b"\1b" not in {encloser for _, encloser in found.nodes}
