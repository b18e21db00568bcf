"""Long lists in messages are shortened to the first names and a count of the rest."""

import pytest

from rrdns.model.abridged import abridged


@pytest.mark.parametrize(
    ("names", "total", "text"),
    [
        ("", None, ""),
        ("ab", None, "a, b"),
        ("abc", None, "a, b and 1 more"),
        ("ab", 9, "a, b and 7 more"),
        ("ab", 2, "a, b"),
    ],
)
def test_names_are_shown_up_to_a_number(names: str, total: int | None, text: str) -> None:
    assert abridged(list(names), 2, total) == text
