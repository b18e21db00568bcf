"""Finds "did you mean" suggestions for a misspelled name."""

from collections.abc import Iterable


def near_names(word: str, names: Iterable[str], count: int = 1, likeness: float = 0.6) -> list[str]:
    """Return the names most similar to `word`, best first; `likeness` is a cutoff from 0 to 1."""
    # Imported late: most configurations do not need it.
    from difflib import get_close_matches

    return get_close_matches(word, [*names], count, likeness)
