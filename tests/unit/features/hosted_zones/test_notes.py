"""Tests the notes and warnings about hosted zones."""

from rrdns.config.lists.domains import MAX_REPORTED
from rrdns.features.hosted_zones.notes import first_remarks, replaced_note
from rrdns.model.errors import Problem, Severity
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX, NS
from rrdns.model.zones import RRset


def test_a_note_names_the_replaced_records() -> None:
    rdata = b"\0\x0a" + from_text("mail.shop.test")
    replaced = {(b"", MX): RRset(MX, 60, (rdata,)), (b"\1a", NS): RRset(NS, 60, ())}
    note = replaced_note("shop.test.db", from_text("shop.test"), replaced)
    assert str(note) == (
        "shop.test.db:1:1: info: in shop.test. the profile's records replace"
        " @ MX 10 mail.shop.test., a NS"
    )


def test_of_many_remarks_the_gravest_are_reported() -> None:
    notes = [Problem("f", 1, 1, "", "left out", Severity.INFO)] * MAX_REPORTED
    assert first_remarks(notes) == notes
    grave = Problem("f", 2, 1, "", "broken")
    first, *_, last = first_remarks([*notes, grave])
    assert first is grave
    assert last.message.startswith(f"{MAX_REPORTED + 1} messages")
