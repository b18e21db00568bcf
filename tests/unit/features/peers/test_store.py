from pathlib import Path

import pytest

from rrdns.features.peers.comparison import Question, Said
from rrdns.features.peers.model import Kind
from rrdns.features.peers.store import OthersFile
from rrdns.features.peers.watch import Open
from rrdns.model.names import from_text
from rrdns.model.rrtypes import A


def test_since_when_answers_differ_survives(tmp_path: Path) -> None:
    question = Question(Kind.HOST, from_text("mx1.example.com."), A)
    opened = Open(question, Said({"192.0.2.1", "TTL 60"}), Said(), 12.5)
    times = {"[2001:db8::53]:53": [opened, opened._replace(since=13.5)]}
    assert OthersFile(tmp_path).load() == {}
    OthersFile(tmp_path).save(times)
    assert OthersFile(tmp_path).load() == times


def test_a_broken_file_is_reported_and_left_out(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    (tmp_path / "others.json").write_text('{"format": 1, "differ": [["192.0.2.1"]]}')
    assert OthersFile(tmp_path).load() == {}
    assert "event=restore_failed" in caplog.text
