"""Parts of the answer table: templates, query counters, and the NSEC ranges of a signed zone."""

from rrdns.model.names import sort_key
from rrdns.model.rrtypes import MX, NOERROR, NXDOMAIN, TXT, A
from rrdns.table.table import SLOTS, TALLY_KEYS, Denial, Entry, NameEntries, Template, tally

HEADS = (b"", b"", b"", b"")


def test_a_template_without_pointers_is_the_same_for_all_names() -> None:
    template = Template(b"body", (), ())
    assert template.at(10, 5) is template.body


def test_pointers_move_with_the_length_of_the_question() -> None:
    template = Template(b"..x..y..", ((0, 2),), ((3, 0), (6, 1)))
    # A 10-byte QNAME ends at offset 22, its 5-byte apex starts at 17, and the records start at 26.
    assert template.at(10, 5) == b"\xc0\x1cx\xc0\x11y\xc0\x10"
    assert template.body == b"..x..y.."


def test_each_type_and_rcode_has_a_counter_for_each_slot() -> None:
    assert TALLY_KEYS[tally(MX, NXDOMAIN) // len(SLOTS)] == ("MX", NXDOMAIN)
    assert TALLY_KEYS[tally(65000, NOERROR) // len(SLOTS)] == ("other", NOERROR)


def test_an_answer_to_several_types_counts_for_the_queried_type() -> None:
    entry = Entry(tally(A, NXDOMAIN), HEADS)
    assert entry.tally_of(TXT.to_bytes(2, "big")) == tally(TXT, NXDOMAIN)
    assert entry.tally_of((65000).to_bytes(2, "big")) == tally(65000, NXDOMAIN)


def test_a_missing_name_is_in_the_gap_behind_the_owner_before_it() -> None:
    first, second = NameEntries({}, Entry(1, HEADS)), NameEntries({}, Entry(2, HEADS))
    order = tuple(map(sort_key, (b"", b"\1b", b"\1d")))
    denial = Denial(order, {(0, b""): first, (1, b""): second})
    assert denial.find(b"\1a", b"") is first
    assert denial.find(b"\1c", b"") is second
    assert denial.find(b"\1c", b"\1b") is None
    assert denial.find(b"\1e", b"") is None
