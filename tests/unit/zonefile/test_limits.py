"""Tests that a zone file at each size limit is accepted, and one above it is refused unparsed."""

import pytest

from rrdns.model.names import from_text, to_text
from rrdns.zonefile import exports, limits, lines, reader
from rrdns.zonefile.lines import entries
from rrdns.zonefile.reader import read_zone, seconds

HEAD = "$ORIGIN shop.test.\n$TTL 60\n@ SOA ns1 hostmaster 1 2 3 4 5\n"


def read(text, **files):
    def include(name, _file):
        if name not in files:
            raise ValueError("no such file")
        return name, files[name].encode()

    return read_zone(HEAD + text, "shop.zone", None, include=include)


def errors(zone):
    return [str(problem) for problem in zone.problems]


def record_splitting(monkeypatch, module):
    """Return a list of the texts that `module` splits into entries from now on."""
    texts = []
    monkeypatch.setattr(module, "entries", lambda text: texts.append(text) or entries(text))
    return texts


def owners(zone):
    return [to_text(each.owner) for each in zone.rrsets]


def test_an_include_cycle_is_one_error_for_each_directive():
    zone = read("$INCLUDE a\nwww A 192.0.2.1\n", a="$INCLUDE b\n", b="$INCLUDE a\n" * 3)
    assert errors(zone) == [f"b:{line}:1: a includes itself: $INCLUDE a" for line in (1, 2, 3)]
    assert owners(zone) == ["shop.test.", "www.shop.test."]


def test_a_file_may_be_included_several_times():
    zone = read("$INCLUDE a one\n$INCLUDE a two\n", a="@ A 192.0.2.1\n")
    assert (errors(zone), owners(zone)[1:]) == ([], ["one.shop.test.", "two.shop.test."])


def test_a_missing_file_is_an_error_of_its_line():
    assert errors(read("$INCLUDE a\n")) == ["shop.zone:4:1: no such file: $INCLUDE a"]


def test_includes_nest_ten_deep():
    files = {f"f{n}": f"$INCLUDE f{n + 1}\n" for n in range(1, 11)}
    assert errors(read("$INCLUDE f2\n", **files, f11="")) == []
    assert errors(read("$INCLUDE f1\n", **files, f11="")) == [
        "f10:1:1: $INCLUDE is nested deeper than 10 files: $INCLUDE f11"
    ]


def test_includes_that_multiply_without_a_cycle_are_refused():
    files = {f"f{n}": f"$INCLUDE f{n + 1}\n" * 10 for n in range(1, 10)}
    (error,) = errors(read("$INCLUDE f1\n", **files, f10=""))
    assert error.endswith("the zone exceeds the limit of 10,000 $INCLUDE directives")


@pytest.mark.parametrize("directive", ["$GENERATE", "$generate", "[shop.test.] $GENERATE"])
def test_the_total_of_generate_is_refused_without_expanding_any(directive):
    zone = read(f"{directive} 0-65535 host$ A 192.0.2.1\n" * 256 + "www A 192.0.2.1\n")
    assert errors(zone) == [
        "shop.zone:8:1: the zone exceeds the limit of 262,144 records from $GENERATE"
    ]
    assert zone.apex == from_text("shop.test.")
    assert owners(zone) == ["shop.test.", "www.shop.test."]


def test_generate_counts_in_included_files():
    (error,) = errors(read("$INCLUDE a\n" * 5, a="$GENERATE 0-65535 host$ A 192.0.2.1\n"))
    assert error == "a:1:1: the zone exceeds the limit of 262,144 records from $GENERATE"


@pytest.mark.parametrize(
    ("places", "amount"), [(3, "134,217,728 characters"), (400, "300,000 characters in a record")]
)
def test_generated_text_counts(places, amount):
    zone = read("$GENERATE 0-65535 host$ TXT " + "${0,999} " * places)
    assert errors(zone) == [f"shop.zone:4:1: the zone exceeds the limit of {amount}"]


def test_records_count_but_not_their_lines_or_comments(monkeypatch):
    monkeypatch.setattr(limits, "MAX_RECORDS", 3)
    two = "; a comment\na TXT (\n one\n two )\nb A 192.0.2.1\n"
    assert errors(read(two)) == []
    for fourth in ("c A 192.0.2.1\n", "  A 192.0.2.2\n"):
        assert errors(read(two + fourth)) == [
            "shop.zone:9:1: the zone exceeds the limit of 3 records"
        ]


def test_reading_ends_after_many_errors():
    messages = errors(read("this is a log\n" * 20_000))
    assert messages[0].endswith(":10005:1: the zone exceeds the limit of 10,000 lines with errors")
    assert len(messages) == 10_002


def test_a_binary_file_is_refused():
    assert errors(read_zone(b"\x81" * 1_000_001, "shop.zone", None)) == [
        "shop.zone:1:1: the file exceeds the limit of 1,000,000 bytes that are not UTF-8 text"
    ]


def test_empty_lines_count():
    assert errors(read("\n" * 5_000_000)) == [
        "shop.zone:1:1: the zone exceeds the limit of 5,000,000 lines"
    ]


@pytest.mark.parametrize(
    "record",
    [
        "a A 192.0.2.1 # " + "x" * 300_000,
        "a TXT (\n" + "x" * 300_001,
        "a TXT (\n" + ("x" * 200 + "\n") * 1600 + ")",
    ],
    ids=["line", "line in parentheses", "record"],
)
def test_a_long_record_is_skipped_and_the_rest_is_read(record):
    zone = read(f"{record}\nwww A 192.0.2.1\n")
    (error,) = errors(zone)
    assert error.startswith("shop.zone:4:1: the line or record exceeds the limit of 300,000")
    assert owners(zone) == ["shop.test.", "www.shop.test."]


def test_the_longest_rdata_fits_on_a_line():
    zone = read("a TXT " + " ".join(['"' + "\\200" * 254 + '"'] * 256))
    assert errors(zone) == []
    assert len(zone.rrsets[1].rrset.rdatas[0]) == 65_280


def test_a_record_cannot_repeat_its_ttl_without_end():
    assert len(errors(read("a " + "1 " * 100_000 + "A 192.0.2.1"))) == 1


def test_a_long_number_is_not_matched_in_exponential_time():
    assert seconds("1" * 200 + "x") is None


def test_line_numbers_hold_in_a_large_file():
    numbered = "".join(f"{number}\n" for number in range(1, 40_001))
    assert [(each.line, each.text) for each in entries(numbered)] == [
        (number, str(number)) for number in range(1, 40_001)
    ]


def test_each_alias_comment_has_its_line():
    zone = read("; a IN ALIAS x.test.\n\n; b IN ALIAS x.test.\n")
    assert [problem.line for problem in zone.problems] == [4, 6]


def test_lines_of_one_word_are_counted(monkeypatch):
    monkeypatch.setattr(limits, "MAX_RECORDS", 3)
    assert errors(read("a TXT (\n" + "word\n" * 9 + ")\n")) == []
    assert errors(read("word\n" * 9))[0].endswith(":6:1: the zone exceeds the limit of 3 records")


def test_a_file_counts_each_time_it_is_included(monkeypatch):
    monkeypatch.setattr(limits, "MAX_RECORDS", 100)
    zone = read("$INCLUDE a\n" * 20, a='a TXT ("text")\n' * 10)
    assert errors(zone) == ["a:10:1: the zone exceeds the limit of 100 records"]


def test_records_without_an_owner_count_before_a_parenthesis_too(monkeypatch):
    monkeypatch.setattr(limits, "MAX_RECORDS", 3)
    assert errors(read(" TXT (a)\n" * 3)) == [
        "shop.zone:6:1: the zone exceeds the limit of 3 records"
    ]


def test_only_the_start_of_an_oversized_file_is_read(monkeypatch):
    split = record_splitting(monkeypatch, reader)
    assert read("; comment\n" * 5_000_000).apex == from_text("shop.test.")
    assert max(map(len, split)) < 2 << 20


def test_a_file_with_few_lines_is_not_split_to_count_its_records(monkeypatch):
    split = record_splitting(monkeypatch, limits)
    assert errors(read("a TXT (text) ; " + "x" * 200_000 + ("\n;" + "x" * 200_000) * 5)) == []
    assert split == []


def test_records_in_parentheses_are_counted(monkeypatch):
    monkeypatch.setattr(limits, "MAX_RECORDS", 3)
    assert errors(read(" TXT ( a\r\n b )\r\n" * 4)) == [
        "shop.zone:8:1: the zone exceeds the limit of 3 records"
    ]


def test_parentheses_in_comments_and_strings_are_not_counted_as_records(monkeypatch):
    monkeypatch.setattr(limits, "MAX_RECORDS", 3)
    assert errors(read("a TXT (\n" + ' "(a)"\n b ; (comment)\n' * 4 + " )\n")) == []


def test_generate_directives_are_counted(monkeypatch):
    monkeypatch.setattr(limits, "MAX_GENERATED", 3)
    directive = "$GENERATE 0-0 host$ A 192.0.2.1\n"
    assert errors(read(directive * 3)) == []
    assert errors(read(directive * 4)) == [
        "shop.zone:7:1: the zone exceeds the limit of 3 records from $GENERATE"
    ]
    assert errors(read("$GENERATE invalid\n" * 4))[0].endswith("3 records from $GENERATE")


@pytest.mark.parametrize("end", [")", "( ) )", "x" * 300_001], ids=["simple", "nested", "long"])
def test_line_numbers_hold_after_a_record_of_very_many_lines(end):
    word = "x" * 99 + "\n"
    parsed = entries("a TXT (\n" + word * 10_000 + f"{end}\nwww A 192.0.2.1\n")
    assert [(each.line, each.problem) for each in parsed] == [(1, lines.TOO_LONG), (10_003, None)]


def test_an_oversized_txt_record_is_refused():
    (error,) = errors(read("a TXT " + '"a" ' * 32_768))
    assert "longer than the limit of 65280 bytes" in error


def test_a_txt_record_of_the_maximum_size_may_have_many_strings():
    zone = read("a TXT " + '"abcd" ' * 13_056)
    assert len(zone.rrsets[1].rrset.rdatas[0]) == 65_280


def test_comments_are_searched_only_if_the_file_mentions_alias_or_url(monkeypatch):
    monkeypatch.delattr(exports, "_IN_COMMENT")
    assert errors(read("; a comment\n")) == []


def test_the_exact_size_of_unquoted_txt_strings_is_known_after_parsing():
    (error,) = errors(read("a TXT " + ("x" * 255 + " ") * 256))
    assert "longer than the limit of 65280 bytes" in error
