"""Stores the time at which each TLSA record was first published."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from rrdns.model.names import Name, from_text, to_text
from rrdns.store.json_files import restored, write_json

Times = Mapping[tuple[Name, bytes], float]


class TlsaFile:
    """The file tlsa.json of a state directory; times are unix seconds, by host and RDATA."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / "tlsa.json"

    def load(self) -> Times | None:
        """Return the saved times, or None if the file is missing or damaged."""
        return restored(self.path, _times)

    def save(self, times: Times) -> None:
        """Write the publication times of the TLSA records to the file. Raises OSError."""
        records = sorted((to_text(host), record.hex(), at) for (host, record), at in times.items())
        write_json(self.path, {"records": records})


def _times(found: Mapping[str, Any]) -> Times:
    return {
        (from_text(host), bytes.fromhex(record)): float(at) for host, record, at in found["records"]
    }
