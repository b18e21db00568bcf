"""Every file in CONTRIBUTING.md's tables "where to change what" and of the test helpers exists."""

import re
from pathlib import Path

import pytest

from tools.packages import CORE

ROOT = Path(__file__).parents[2]


def _rows(heading: str) -> list[list[str]]:
    table = (ROOT / "CONTRIBUTING.md").read_text().partition(f"| {heading} |")[2]
    return [line.strip("| ").split(" | ") for line in table.partition("\n\n")[0].splitlines()[2:]]


ROWS = _rows("to add")


def _paths(cell: str) -> list[str]:
    return re.findall(r"`([\w./]+/[\w.]*)`", cell)


@pytest.mark.parametrize(("change", "places", "page"), ROWS, ids=[row[0] for row in ROWS])
def test_a_row_names_files_that_exist(change: str, places: str, page: str) -> None:
    for path in _paths(places):
        if path.split("/")[0] in (*CORE, "features"):
            path = f"rrdns/{path}"
        assert (ROOT / path).exists(), f"{change}: {path}"
    assert all((ROOT / path).exists() for path in _paths(page))


def test_the_table_has_the_usual_changes() -> None:
    assert len(ROWS) >= 10


def test_the_listed_helpers_exist() -> None:
    support = ROOT / "tests/support"
    helpers = " ".join(cell for _, cell in _rows("to get"))
    assert _paths(helpers)
    assert [path for path in _paths(helpers) if not (support / path).exists()] == []
    for name, path in re.findall(r"`(\w+)` in `(.*?)`", helpers):
        assert f"class {name}" in (support / path).read_text()
