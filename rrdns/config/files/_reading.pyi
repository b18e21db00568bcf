"""The compiled reader of many small files."""

from collections.abc import Sequence

from rrdns.config.files.reading import Stamp

def read_small(
    paths: Sequence[str], most: int, stamp: type[Stamp], /
) -> list[tuple[Stamp, bytes] | None]:
    """Read many small files in one call; see `rrdns.config.files.reading.read_small`."""
