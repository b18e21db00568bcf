"""Saves the differences from peers with their start times, so that a restart keeps their age."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from rrdns.features.peers.comparison import NO_SUCH_ZONE, AnswerSet, Aspect, Item, Question
from rrdns.features.peers.model import DifferenceKind
from rrdns.features.peers.watch import OpenDifference
from rrdns.model.names import from_text, to_text
from rrdns.model.rrtypes import RCODE_MNEMONICS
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
            [server, kind, to_text(name), rrtype, each.since, _texts(each.here), _texts(each.there)]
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
        question = Question(DifferenceKind(kind), from_text(name), int(rrtype))
        ours = AnswerSet(_item(question, str(text)) for text in here)
        theirs = AnswerSet(_item(question, str(text)) for text in there)
        each = OpenDifference(question, ours, theirs, float(since))
        opened.setdefault(str(server), []).append(each)
    return opened


def _texts(answer: AnswerSet) -> list[str]:
    return sorted(item.text for item in answer)


def _item(question: Question, text: str) -> Item:
    """Return the item that was saved as `text`: the file's format has no aspects."""
    word = text.partition(" ")[0]
    if word == "TTL":
        return Item(Aspect.TTL, text)
    if word == "SOA":
        return Item(Aspect.SOA, text)
    if word == "RCODE" or text in (*RCODE_MNEMONICS.values(), NO_SUCH_ZONE.text):
        return Item(Aspect.ERROR, text)
    is_address = question.kind is DifferenceKind.HOST and word == text
    return Item(Aspect.ADDRESS if is_address else Aspect.OTHER, text)
