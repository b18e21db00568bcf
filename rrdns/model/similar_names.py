"""Names that somebody may have meant by another word."""

from collections.abc import Iterable


def near_names(word: str, names: Iterable[str], count: int = 1, likeness: float = 0.6) -> list[str]:
    """Return the names that are most like a word, the nearest first; 1 is the same one."""
    # Only errors need it.
    from difflib import get_close_matches

    return get_close_matches(word, [*names], count, likeness)
