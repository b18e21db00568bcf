"""Generates realistic customer domain names: of many lengths, under a few top-level domains."""

import random
from collections.abc import Sequence

_SYLLABLES = [consonant + vowel for consonant in "bdfghklmnprstvwz" for vowel in "aeiou"]
_TOPS = ("com", "net", "org", "de", "fr", "nl", "co.uk", "com.br")


def domain_names(count: int, seed: int = 1) -> list[str]:
    """Return `count` different names of about 17 bytes, the same in every run."""
    source = random.Random(seed)
    names: dict[str, None] = {}
    while len(names) < count:
        parts = source.choices(_SYLLABLES, k=source.randint(3, 6))
        label = "".join(parts)
        if source.random() < 0.3:
            label += f"-{source.randrange(1000)}"
        names[f"{label}.{source.choice(_TOPS)}"] = None
    return list(names)


def questions(names: Sequence[str], count: int, seed: int = 2) -> list[tuple[str, str]]:
    """Return `count` MX queries for random names, the same in every run."""
    source = random.Random(seed)
    return [(name, "MX") for name in source.choices(names, k=count)]
