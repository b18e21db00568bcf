"""Sizes in the configuration, such as 256MiB."""

import re

from rrdns.config.document import Scalar, Tree
from rrdns.config.scalars import Reader, number_or_text, shown
from rrdns.config.schema_reader import accepts

_SIZE = re.compile(r"(0|[1-9][0-9]{0,14})(KiB|MiB|GiB)?")
_SHIFTS = {None: 0, "KiB": 10, "MiB": 20, "GiB": 30}


def byte_size(low: int, high: int) -> Reader:
    """Return a reader of sizes from `low` to `high` bytes."""

    @accepts(number_or_text(low, high, _SIZE))
    def read(value: Tree) -> int:
        text = value.text if isinstance(value, Scalar) else ""
        match = _SIZE.fullmatch(text)
        if match is None:
            raise ValueError(f"must be a size such as 512KiB, 256MiB or 1GiB, not {shown(text)}")
        size = int(match[1]) << _SHIFTS[match[2]]
        if not low <= size <= high:
            raise ValueError(f"must be from {low} to {high} bytes, not {text}")
        return size

    return read
