"""Every file in CONTRIBUTING.md's table "where to change what" exists."""

import re
from pathlib import Path

import pytest

from tools.packages import CORE

ROOT = Path(__file__).parents[2]
TABLE = (ROOT / "CONTRIBUTING.md").read_text().partition("| to add |")[2].partition("\n\n")[0]
ROWS = [line.strip("| ").split(" | ") for line in TABLE.splitlines()[2:]]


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
