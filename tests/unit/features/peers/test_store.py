from pathlib import Path

import pytest

from rrdns.features.peers.comparison import AnswerSet, Question
from rrdns.features.peers.model import Kind
from rrdns.features.peers.store import PeersFile
from rrdns.features.peers.watch import OpenDifference
from rrdns.model.names import from_text
from rrdns.model.rrtypes import A


def test_since_when_answers_differ_survives(tmp_path: Path) -> None:
    question = Question(Kind.HOST, from_text("mx1.example.com."), A)
    opened = OpenDifference(question, AnswerSet({"192.0.2.1", "TTL 60"}), AnswerSet(), 12.5)
    times = {"[2001:db8::53]:53": [opened, opened._replace(since=13.5)]}
    assert PeersFile(tmp_path).load() == {}
    PeersFile(tmp_path).save(times)
    assert PeersFile(tmp_path).load() == times


def test_a_broken_file_is_reported_and_left_out(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    (tmp_path / "others.json").write_text('{"format": 1, "differ": [["192.0.2.1"]]}')
    assert PeersFile(tmp_path).load() == {}
    assert "event=restore_failed" in caplog.text
