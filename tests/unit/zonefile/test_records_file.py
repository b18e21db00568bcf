"""Tests parsing the file of additional records that a configured zone can name."""

import pytest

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


@pytest.mark.parametrize(
    ("text", "line", "name", "severity"),
    [
        ("$ORIGIN a.test\nwww A 192.0.2.1\n@ MX 10 mx", 3, "a.test.a.test.", Severity.WARNING),
        ("a.test MX 10 mx", 1, "a.test.a.test.", Severity.WARNING),
        ("* A 192.0.2.1\n@ MX 10 mx.a.test", 2, "mx.a.test.a.test.", Severity.WARNING),
        ("mx.a.test A 192.0.2.1\n@ MX 10 mx.a.test", 1, "mx.a.test.a.test.", Severity.INFO),
        ("@ MX 10 mx\nwww.a.test A 192.0.2.1", 2, "www.a.test.a.test.", Severity.INFO),
    ],
)
def test_a_missing_final_dot_is_reported(
    text: str, line: int, name: str, severity: Severity
) -> None:
    _, (problem,) = parse_zone_file(text, "f", from_text("a.test"), 300)
    assert (problem.line, problem.severity) == (line, severity)
    assert problem.message.startswith(f"this name becomes {name} because the zone is appended")
