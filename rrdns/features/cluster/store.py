"""Saves shared overrides, so that one set during an etcd outage survives a restart."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

from rrdns.features.cluster.override_records import Records, decode_all, encode_all, place_of
from rrdns.selection.overrides import NodeRole, place_text
from rrdns.store.json_files import restored, write_json


class SavedOverrides(NamedTuple):
    """The saved state of the shared overrides.

    - `applied`: the records that this server applies.
    - `synced`: the records last seen in etcd.
    - `revisions`: the etcd revisions of the records in `synced`.
    """

    applied: Records
    synced: Records
    revisions: Mapping[NodeRole, int]


NOTHING = SavedOverrides({}, {}, {})


class SharedOverridesFile:
    """The file orders.json of a state directory."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / "orders.json"

    def save(self, kept: SavedOverrides) -> None:
        """Write the state of the shared overrides to the file. Raises OSError."""
        document = {
            "known": encode_all(kept.applied),
            "synced": encode_all(kept.synced),
            "revisions": {place_text(place): at for place, at in kept.revisions.items()},
        }
        write_json(self.path, document)

    def load(self) -> SavedOverrides:
        """Return the saved state, or an empty one if the file is missing or damaged."""
        return restored(self.path, _kept) or NOTHING


def _kept(document: Mapping[str, Any]) -> SavedOverrides:
    # Files of earlier versions have no revisions.
    revisions = {
        place: int(at)
        for text, at in document.get("revisions", {}).items()
        if (place := place_of(text)) is not None
    }
    return SavedOverrides(decode_all(document["known"]), decode_all(document["synced"]), revisions)
