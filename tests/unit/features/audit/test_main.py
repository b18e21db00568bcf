"""The CPU priority of the audit subprocess; test_service.py runs the whole subprocess."""

import json
import os

import pytest

from rrdns.features.audit import __main__ as survey
from rrdns.model.names import from_text


def test_it_runs_at_idle_priority(monkeypatch: pytest.MonkeyPatch) -> None:
    asked: list[object] = []

    def refused(*words: object) -> None:
        asked.extend(words)
        raise PermissionError

    monkeypatch.setattr(os, "nice", refused)
    monkeypatch.setattr(os, "sched_setscheduler", refused)
    survey._use_idle_priority()
    assert asked[:3] == [10, 0, os.SCHED_IDLE]


def test_lines_go_to_the_server_together(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    lines = survey._Lines()
    names = ("a.test", "b.test")
    monkeypatch.setattr(survey, "_TOGETHER_SECONDS", 1e9)
    lines.add(from_text(names[0]), ())
    assert capsys.readouterr().out == ""
    monkeypatch.setattr(survey, "_TOGETHER_SECONDS", -1.0)
    lines.add(from_text(names[1]), ())
    told = capsys.readouterr().out.splitlines()
    assert [json.loads(line)["domain"] for line in told] == list(names)
    lines.flush()
    assert capsys.readouterr().out == ""
