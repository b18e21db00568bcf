"""Saves the differences from peers with their start times, so that a restart keeps their age."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from rrdns.features.peers.comparison import AnswerSet, Question
from rrdns.features.peers.model import Kind
from rrdns.features.peers.watch import OpenDifference
from rrdns.model.names import from_text, to_text
from rrdns.store.json_files import restored, write_json

# The current differences, keyed by the peer's address as text.
Opened = Mapping[str, Sequence[OpenDifference]]


class PeersFile:
    """The file others.json of a state directory; its times are unix seconds."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / "others.json"

    def save(self, opened: Opened) -> None:
        """Replace the file. Raises OSError."""
        differ = [
            [server, kind, to_text(name), rrtype, each.since, sorted(each.here), sorted(each.there)]
            for server, differences in opened.items()
            for each in differences
            for kind, name, rrtype in (each.question,)
        ]
        write_json(self.path, {"differ": differ})

    def load(self) -> Opened:
        """Return the saved differences; empty if the file is missing or damaged."""
        return restored(self.path, _opened) or {}


def _opened(found: Mapping[str, Any]) -> Opened:
    opened: dict[str, list[OpenDifference]] = {}
    for server, kind, name, rrtype, since, here, there in found["differ"]:
        question = Question(Kind(kind), from_text(name), int(rrtype))
        each = OpenDifference(
            question, AnswerSet(map(str, here)), AnswerSet(map(str, there)), float(since)
        )
        opened.setdefault(str(server), []).append(each)
    return opened
