"""Keeps text from files, nodes, webhooks and DNS from controlling the operator's terminal.

Two measures cover all commands. The standard streams escape control characters, except line feeds
and tabs, which commands print themselves. Strings from the server have those two escaped as well,
so that they cannot forge a line of output.
"""

import io
import json
import re
import sys
from typing import Any, TextIO, cast

from rrdns.model.texts import escape_controls

# JSON without any of these has no control character in its strings.
_MAY_HAVE_CONTROLS = re.compile(rb"[\\\x7f-\xff]")


class _EscapingStream:
    """A text stream that escapes control characters; `raw_stream` does not."""

    def __init__(self, raw_stream: TextIO) -> None:
        self.raw_stream = raw_stream

    def write(self, text: str) -> int:
        self.raw_stream.write(escape_controls(text))
        return len(text)

    def __getattr__(self, name: str) -> object:
        return getattr(self.raw_stream, name)


def protect_streams() -> None:
    """Make stdout and stderr escape control characters from now on."""
    for stream in (sys.stdout, sys.stderr):
        # An 8-bit locale cannot encode all characters of SMTP replies, names and tables.
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="replace")
    sys.stdout = cast("TextIO", _EscapingStream(sys.stdout))
    sys.stderr = cast("TextIO", _EscapingStream(sys.stderr))


def for_colours(stream: TextIO) -> TextIO:
    """Return a standard stream without the escaping, for rich, which writes escape sequences."""
    return stream.raw_stream if isinstance(stream, _EscapingStream) else stream


class _EscapedDocument(dict[str, Any]):
    original: dict[str, Any]


def load_escaped(data: bytes) -> object:
    """Parse the server's JSON reply, and make each string one line; raises ValueError."""
    document = json.loads(data)
    if not isinstance(document, dict) or not _MAY_HAVE_CONTROLS.search(data):
        return document
    escaped = _EscapedDocument({_one_line(key): _escaped(each) for key, each in document.items()})
    escaped.original = document
    if isinstance(error := document.get("error"), str):
        # A refusal has a line for each problem.
        escaped["error"] = escape_controls(error)
    return escaped


def as_sent(document: dict[str, Any]) -> dict[str, Any]:
    """Return a document from `load_escaped` with its original strings, for output as JSON."""
    return document.original if isinstance(document, _EscapedDocument) else document


def _escaped(value: object) -> object:
    if isinstance(value, dict):
        return {_one_line(key): _escaped(each) for key, each in value.items()}
    if isinstance(value, list):
        return [_escaped(each) for each in value]
    return _one_line(value) if isinstance(value, str) else value


def _one_line(text: str) -> str:
    return escape_controls(text).replace("\n", "\\n").replace("\t", "\\t")
