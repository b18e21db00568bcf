"""Tests how log records are formatted as text and as JSON."""

import io
import json
import logging
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from rrdns.process import logs

log = logging.getLogger("rrdns.test")


@pytest.fixture(autouse=True)
def _restored_logging() -> Iterator[None]:
    root = logging.getLogger()
    handlers, level = list(root.handlers), root.level
    yield
    root.handlers[:] = handlers
    root.setLevel(level)


def test_a_text_line_has_its_message_bare_between_key_value_pairs() -> None:
    stream = io.StringIO()
    logs.set_up("info", "text", stream)
    log.info('ready listen=%s text="a b"', "127.0.0.1:53", extra={"node": "server 1", "why": ""})
    line = stream.getvalue()
    assert line.startswith("time=2")
    assert line.endswith(
        'Z level=info logger=rrdns.test ready listen=127.0.0.1:53 text="a b"'
        ' node="server 1" why=""\n'
    )


def test_a_record_stays_on_one_line_whatever_it_says() -> None:
    stream = io.StringIO()
    logs.set_up("info", "text", stream)
    try:
        raise ValueError("two\nlines")
    except ValueError:
        log.exception("broken\nby\x1b[31m a peer")
    (line,) = stream.getvalue().splitlines()
    assert "\x1b" not in line
    assert 'broken\\nby\\x1b[31m a peer exception="Traceback' in line


WITHOUT_DESCRIPTORS = """
import logging, resource
from rrdns.process import logs
logs.set_up("info", "text")
resource.setrlimit(resource.RLIMIT_NOFILE, (3, 3))
logging.error("event=task_failed", exc_info=ValueError("the cause"))
"""


def test_an_exception_is_logged_although_no_file_can_be_opened() -> None:
    command = [sys.executable, "-c", WITHOUT_DESCRIPTORS]
    (line,) = subprocess.run(command, capture_output=True, text=True).stderr.splitlines()
    assert "event=task_failed" in line
    assert "the cause" in line


def test_a_json_line_is_a_document_with_the_extras() -> None:
    stream = io.StringIO()
    logs.set_up("debug", "json", stream)
    log.debug("ready now=1", extra={"listen": ["127.0.0.1:53"]})
    document = json.loads(stream.getvalue())
    assert document.pop("time").endswith("Z")
    assert document == {
        "level": "debug",
        "logger": "rrdns.test",
        "msg": "ready now=1",
        "listen": ["127.0.0.1:53"],
    }


@pytest.mark.parametrize(
    ("message", "keys"),
    [
        ("event=down code=421", {"event": "down", "code": "421"}),
        ('text="it \\"hurts\\" a lot" empty=', {"text": 'it "hurts" a lot', "empty": ""}),
        ('text="no \\y escape"', {"text": '"no \\y escape"'}),
    ],
)
def test_a_json_line_has_the_keys_of_a_message_of_pairs(message: str, keys: dict[str, str]) -> None:
    stream = io.StringIO()
    logs.set_up("debug", "json", stream)
    log.info(message)
    document = json.loads(stream.getvalue())
    assert {key: document[key] for key in keys} == keys
    assert "msg" not in document


def test_lower_levels_are_left_out() -> None:
    stream = io.StringIO()
    logs.set_up("warning", "text", stream)
    log.info("hidden")
    assert stream.getvalue() == ""


def test_the_journal_gets_a_priority_and_no_second_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with (tmp_path / "journal").open("w+") as stream:
        status = os.fstat(stream.fileno())
        monkeypatch.setattr(sys, "stderr", stream)
        monkeypatch.setenv("JOURNAL_STREAM", f"{status.st_dev}:{status.st_ino}")
        logs.set_up("info", "text")
        log.warning("event=first")
        log.error("event=second time=5")
        logging.shutdown()
        logs.set_up("info", "json")
        log.info("event=third")
        logging.shutdown()
        # JOURNAL_STREAM names a different stream, as when systemd started a shell that redirected
        # our stderr.
        monkeypatch.setenv("JOURNAL_STREAM", f"{status.st_dev}:1")
        logs.set_up("info", "text")
        log.warning("event=fourth")
        logging.shutdown()
    first, second, third, fourth = (tmp_path / "journal").read_text().splitlines()
    assert first == "<4>level=warning logger=rrdns.test event=first"
    assert second == "<3>level=error logger=rrdns.test event=second time=5"
    assert third.startswith('<6>{"time": "2')
    assert fourth.startswith("time=2")


@pytest.mark.parametrize("message", ["event=broken: no glue", "event=broken zone=a.test: no glue"])
def test_a_json_line_with_free_text_has_its_event(message: str) -> None:
    stream = io.StringIO()
    logs.set_up("info", "json", stream)
    log.info(message)
    document = json.loads(stream.getvalue())
    assert (document["event"], document["msg"]) == ("broken", message)
