"""Saves how long resolvers may cache each node, so that a restart notices a lowered TTL."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from rrdns.selection.overrides import NodeRole
from rrdns.store.json_files import restored, write_json


class TtlFile:
    """The file ttls.json of a state directory; it has the seconds for each node and role."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / "ttls.json"

    def save(self, ttls: Mapping[NodeRole, int]) -> None:
        """Replace the file. Raises OSError."""
        write_json(self.path, {"ttls": [[*place, seconds] for place, seconds in ttls.items()]})

    def load(self) -> dict[NodeRole, int]:
        """Return the saved TTLs; empty if the file is missing or damaged."""
        return restored(self.path, _ttls) or {}


def _ttls(document: Mapping[str, Any]) -> dict[NodeRole, int]:
    return {(str(node), str(role)): int(seconds) for node, role, seconds in document["ttls"]}
