"""Recognises misspelled names, and finds "did you mean" suggestions for them."""

from collections.abc import Collection, Iterable
lazy from difflib import SequenceMatcher, get_close_matches


def near_names(word: str, names: Iterable[str], count: int = 1, likeness: float = 0.6) -> list[str]:
    """Return the names most similar to `word`, best first; `likeness` is a cutoff from 0 to 1."""
    return get_close_matches(word, [*names], count, likeness)


def is_mistyped(name: str, hosts: Collection[str]) -> bool:
    """Return whether an absolute name looks like one of `hosts`, cut short or with a typo."""
    if any(host.startswith(name) for host in hosts):
        return True
    similar = near_names(name, hosts, count=3, likeness=0.8)
    return any(not _has_another_word(name, host) for host in similar)


def _has_another_word(name: str, host: str) -> bool:
    """Return whether labels below the TLD were replaced, changing more than two characters.

    The names of unrelated providers can be alike as a whole, because both have `mx1` and `com`.
    """
    written, meant = name.split(".")[:-2], host.split(".")[:-2]
    new = "".join(label for label in written if label not in meant)
    old = "".join(label for label in meant if label not in written)
    shared = sum(block.size for block in SequenceMatcher(a=new, b=old).get_matching_blocks())
    return bool(new and old) and max(len(new), len(old)) - shared > 2
