"""Tests that the table of state transitions in the documentation matches the code."""

from tools.transitions import PAGE, page, table


def test_the_documented_table_matches_the_code() -> None:
    text = PAGE.read_text()
    assert text == page(text), "run `make docs`"


def test_the_table_has_every_state() -> None:
    names = [line.split("**")[1] for line in table().splitlines()[2:]]
    assert sorted(names) == [
        "added by a reload",
        "added by a reload, 1 failure",
        "down",
        "down, 1 success",
        "down, 2 successes",
        "unknown",
        "unknown, 1 failure",
        "up",
        "up, 1 failure",
    ]


def test_each_row_gives_the_next_state() -> None:
    rows = {line.split("**")[1]: line for line in table().splitlines()[2:]}
    assert rows["up, 1 failure"] == (
        "| **up, 1 failure** | healthy | 0.5 s | up | down |  | unknown |"
    )
    assert rows["down, 2 successes"] == (
        "| **down, 2 successes** | down | 0.5 s | up | down |  | unknown |"
    )
