"""The compiled reader of common zone files."""

from collections.abc import Callable

from rrdns.features.hosted_zones.fast_reader import Covers
from rrdns.model.names import Name

def pack_plain(
    data: bytes,
    file: str,
    named: Callable[[str], Name | None],
    profile: bytes,
    sets: Covers,
    mname: Name | None,
    skips_others: bool,
    /,
) -> tuple[Name, bytes, bool] | None:
    """See `rrdns.features.hosted_zones.fast_reader.pack_plain`."""
