"""Every test that docs/conformance.md cites exists."""

import re
from pathlib import Path

_ROOT = Path(__file__).parents[2]
_PAGE = (_ROOT / "docs" / "conformance.md").read_text()
_NAMED = sorted(set(re.findall(r"`([\w/]+\.py)::(\w+)`", _PAGE)))


def test_every_row_of_behaviour_names_a_test() -> None:
    table = _PAGE.partition("## Behaviour")[2].partition("\n## ")[0]
    rows = [line for line in table.splitlines() if line.startswith("| ")][1:]
    assert len(rows) > 30
    assert [row for row in rows if "::" not in row.split("|")[3]] == []


def test_the_named_tests_are_there() -> None:
    paths = list((_ROOT / "tests").rglob("*.py"))
    missing = []
    for file, name in _NAMED:
        (path,) = (path for path in paths if path.match(file))
        if not re.search(rf"^(?:async )?(?:def )?{name}\b", path.read_text(), re.MULTILINE):
            missing.append(f"{file}::{name}")
    assert missing == []
