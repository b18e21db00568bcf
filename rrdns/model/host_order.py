"""Orders the hosts for the MX records of a configuration without profiles."""

import re
from collections.abc import Sequence

from rrdns.model.names import Name, to_text

_NUMBER = re.compile("[0-9]+")


def in_mx_order(names: Sequence[Name]) -> list[Name]:
    """Return host names as written, but undo a tool's sorting of mx1, mx10, mx2 ... mx9.

    Only a series without gaps is reordered, because any other order may be intended.
    """
    texts = [to_text(name) for name in names]
    numbers = [int(match[0]) for match in map(_NUMBER.search, texts) if match]
    is_series = (
        len({_NUMBER.sub("#", text, count=1) for text in texts}) == 1
        and len(set(numbers)) == len(names)
        and max(numbers) - min(numbers) == len(names) - 1
    )
    if is_series and texts == sorted(texts):
        return [name for _, name in sorted(zip(numbers, names, strict=True))]
    return list(names)
