"""Tests that control characters in external text are escaped before they reach a terminal."""

import io
import json
import sys

import click
import pytest

from rrdns.cli import terminal

HOSTILE = "a\x1b[31m\r\x9b\u202eb"
ESCAPED = r"a\u001b[31m\u000d\u009b\u202eb"


def protected_stdout(monkeypatch):
    screen = io.StringIO()
    monkeypatch.setattr(sys, "stdout", screen)
    monkeypatch.setattr(sys, "stderr", io.StringIO())
    terminal.protect_streams()
    return screen


def test_the_streams_escape_all_but_tabs_and_line_feeds(monkeypatch):
    screen = protected_stdout(monkeypatch)
    click.echo(f"{HOSTILE}\tbücher", color=True)
    assert screen.getvalue() == f"{ESCAPED}\tbücher\n"


def test_the_stream_for_colours_does_not_escape(monkeypatch):
    screen = protected_stdout(monkeypatch)
    terminal.for_colours(sys.stdout).write(HOSTILE)
    assert screen.getvalue() == HOSTILE


def test_empty_writes_do_not_reach_the_terminal(monkeypatch):
    screen, written = protected_stdout(monkeypatch), []
    monkeypatch.setattr(screen, "write", written.append)
    for stream in (sys.stdout, terminal.for_colours(sys.stdout)):
        assert (stream.write(""), stream.write("text")) == (0, 4)
    assert written == ["text", "text"]


def test_empty_bytes_are_refused_so_that_click_sees_a_text_stream(monkeypatch):
    protected_stdout(monkeypatch)
    with pytest.raises(TypeError):
        sys.stdout.write(b"")


def test_json_keeps_its_meaning(monkeypatch):
    screen = protected_stdout(monkeypatch)
    click.echo(json.dumps([HOSTILE], ensure_ascii=False))
    assert json.loads(screen.getvalue()) == [HOSTILE]
    assert screen.getvalue().isascii()


def test_strings_from_the_server_are_one_line_each():
    sent = {"zones": [{"a\nb": HOSTILE, "serial": 1}], "file": "x\ny\tz", "error": "one\ntwo\x1b"}
    document = terminal.load_escaped(json.dumps(sent).encode())
    assert document == {
        "zones": [{r"a\nb": ESCAPED, "serial": 1}],
        "file": r"x\ny\tz",
        "error": "one\ntwo\\u001b",
    }
    assert terminal.as_sent(document) == sent


def test_the_errors_of_a_reload_keep_their_lines():
    sent = {"config": {"last_error": "one\ntwo"}}
    assert terminal.load_escaped(json.dumps(sent).encode()) == sent
