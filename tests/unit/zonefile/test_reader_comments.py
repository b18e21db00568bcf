"""Tests that a comment with the marker of another language never loses records unnoticed."""

import pytest

from rrdns.model.errors import Severity
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX, SOA, A
from rrdns.zonefile.reader import ZoneText, read_zone

APEX = from_text("zone.test.")


def read(text: str) -> ZoneText:
    return read_zone(text, "f.zone", APEX, default_ttl_seconds=60)


@pytest.mark.parametrize(
    "comment",
    ["# mail", "#", "//mail", "-- the mail", "/* mail */", "  # mail", '# 5" disk', "# old :(",
     "# A records for mail", "# URL forwarding", "#www.zone.test. A none", "#" * 80],
)  # fmt: skip
def test_a_record_inherits_its_owner_across_a_comment(comment: str) -> None:
    zone = read(f"@ A 192.0.2.1\n{comment}\n  MX 10 mx\n")
    assert [(each.owner, each.rrset.rrtype) for each in zone.rrsets] == [(APEX, A), (APEX, MX)]
    assert zone.problems == []
    assert [each.line for each in zone.remarks] == [2]


@pytest.mark.parametrize(
    "text",
    [
        "www A 192.0.2.1 # old :(\n@ MX 10 mx\n",
        "www A 192.0.2.1 # old (remove\n@ MX 10 mx # in March)\n",
        'key TXT ( "v=DKIM1; p=AAAA"\n@ MX 10 mx\n# end\n',
        'key TXT ( "v=DKIM1; p=AAAA"\n@ MX 10 mx\n@ TXT "case #1" # end\n',
    ],
)
def test_a_stray_parenthesis_is_an_error_despite_a_comment(text: str) -> None:
    assert [(each.line, each.severity) for each in read(text).problems] == [(1, Severity.ERROR)]


@pytest.mark.parametrize("end", ["5 ) # minimum", "5 # minimum\n)"])
def test_a_record_of_several_lines_may_end_in_a_comment(end: str) -> None:
    zone = read(f"@ SOA ns hostmaster (\n1 2 3 4\n{end}\n")
    assert ([each.rrset.rrtype for each in zone.rrsets], zone.problems) == ([SOA], [])


@pytest.mark.parametrize(
    ("record", "lines"),
    [("MX 10 mx", [3]), ('TXT "v=spf1 -all"', [3]), ('TXT "other"', []), ("A 192.0.2.2", [])],
)
def test_mail_records_that_continue_a_commented_out_record_are_reported(
    record: str, lines: list[int]
) -> None:
    zone = read(f"@ A 192.0.2.1\n#  MX 5 old\n  {record}\n")
    assert [each.line for each in zone.remarks] == lines
    assert all("looks like a comment" in each.message for each in zone.remarks)


@pytest.mark.parametrize(
    ("value", "is_reported"),
    [
        ('"v=spf1 -all" # our servers', True),
        ('( "v=DKIM1; " "p=AAAA" ) // rotated', True),
        ('"v=DKIM1; p=AA" "//AA"', False),
        ('"v=DKIM1; n=key #1; p=AAAA" ; rotated', False),
    ],
)
def test_a_comment_that_breaks_a_mail_record_is_reported(value: str, is_reported: bool) -> None:
    remarks = read(f"@ TXT {value}\n").remarks
    assert ["part of the TXT value" in each.message for each in remarks] == [True] * is_reported
