"""Tests the format of the file that lists the signed zones and profiles."""

import pytest

from rrdns.features.dnssec.signed_zone_list import (
    Memory,
    holder_of,
    holder_text,
    read_memory,
    read_whole_memory,
    write_memory,
)
from rrdns.model.names import Name, from_text

SIGNED: frozenset[Name | str] = frozenset({from_text("example.com."), from_text("."), "default"})


def test_a_written_file_reads_back_unchanged() -> None:
    assert read_memory(write_memory(Memory(SIGNED))) == SIGNED
    memory = Memory(SIGNED, newest=dict.fromkeys(SIGNED, 4711))
    assert read_whole_memory(write_memory(memory)) == memory


def test_a_file_of_an_earlier_release_names_no_newest_key() -> None:
    assert read_whole_memory('{"format": 1, "signed": ["a.test"]}').newest == {}


def test_names_match_commands_and_metrics() -> None:
    assert sorted(map(holder_text, SIGNED)) == [".", "example.com", "profile:default"]
    assert holder_of("example.com") == holder_of("example.com.") == from_text("example.com.")
    with pytest.raises(ValueError, match="empty"):
        holder_of("a..b")


@pytest.mark.parametrize(
    "text",
    [
        "",
        "[]",
        "{}",
        '{"format": 2}',
        '{"format": 1}',
        '{"format": 1, "signed": [1]}',
        '{"format": 1, "signed": [], "confirmed": {"a": "5"}}',
        '{"format": 1, "signed": [], "newest": {"a": "5"}}',
        '{"format": 1, "signed": [], "newest": []}',
    ],
)
def test_a_damaged_file_is_refused(text: str) -> None:
    with pytest.raises(ValueError):  # noqa: PT011 - the parser's words, or ours
        read_memory(text)
