"""The compiled reader of common zone files."""

from collections.abc import Callable, Collection

from rrdns.features.whole_zones.fast_reader import Covers
from rrdns.features.whole_zones.packed_overlay import Changes, Following, Made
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
    """See `rrdns.features.whole_zones.fast_reader.pack_plain`."""

def recovered(zones: dict[Name, bytes], changes: Changes, told: Collection[Name], /) -> Made:
    """See `rrdns.features.whole_zones.packed_overlay.recovered_by_python`."""

def renewed(new: dict[Name, bytes], old: dict[Name, bytes], following: Following, /) -> Made:
    """See `rrdns.features.whole_zones.packed_overlay.renewed_by_python`."""
