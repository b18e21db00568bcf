"""Tests parsing the file of additional records that a configured zone can name."""

from rrdns.model.errors import Severity
from rrdns.model.names import from_text
from rrdns.zonefile.records_file import parse_zone_file


def test_all_problems_are_errors_but_remarks() -> None:
    text = "a 60 A 192.0.2.1\na 50 A 192.0.2.2\nwww.other. A 192.0.2.1\nb A 192.0.2.1 # web\n"
    found, problems = parse_zone_file(text, "f", from_text("a.test"), 300)
    assert [each.line for each in found] == [1, 4]
    assert [(each.line, each.severity) for each in problems] == [
        (2, Severity.ERROR),
        (3, Severity.ERROR),
        (4, Severity.WARNING),
    ]
