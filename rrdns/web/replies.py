"""Builds HTTP responses with JSON or text."""

import json
from collections.abc import Mapping
from http import HTTPStatus
from typing import Any, NamedTuple


class Reply(NamedTuple):
    """An HTTP response; the connection adds the length and date headers."""

    status: int
    headers: Mapping[str, str]
    body: bytes


def json_reply(value: Any, status: int = 200) -> Reply:
    """Return a JSON response that must not be cached."""
    headers = {"Content-Type": "application/json", "Cache-Control": "no-store"}
    return Reply(status, headers, json.dumps(value).encode() + b"\n")


def error_reply(status: int, why: object = None) -> Reply:
    """Return a JSON error response; the message defaults to the name of the HTTP status."""
    return json_reply({"error": str(why or HTTPStatus(status).phrase)}, status)


def text_reply(text: str, status: int = 200) -> Reply:
    """Return a text response; the text may contain file names that are not valid UTF-8."""
    headers = {"Content-Type": "text/plain; charset=utf-8"}
    return Reply(status, headers, text.encode(errors="backslashreplace"))


def with_headers(reply: Reply, headers: Mapping[str, str]) -> Reply:
    """Return a copy of a reply with these headers added or replaced."""
    return reply._replace(headers={**reply.headers, **headers})


def page_reply(body: str, policy: str) -> Reply:
    """Return an HTML page with its content security policy."""
    headers = {
        "Content-Type": "text/html; charset=utf-8",
        "Cache-Control": "no-store",
        "Content-Security-Policy": policy,
        "X-Content-Type-Options": "nosniff",
        "Referrer-Policy": "no-referrer",
    }
    return with_headers(text_reply(body), headers)
