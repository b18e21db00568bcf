"""Builds HTTP responses with JSON or text."""

import json
from collections.abc import Mapping
from http import HTTPStatus
from typing import Any, NamedTuple


class Response(NamedTuple):
    """An HTTP response; the connection adds the length and date headers."""

    status: int
    headers: Mapping[str, str]
    body: bytes


def json_reply(value: Any, status: int = 200) -> Response:
    """Return a JSON response that must not be cached."""
    headers = {"Content-Type": "application/json", "Cache-Control": "no-store"}
    return Response(status, headers, json.dumps(value).encode() + b"\n")


def error_reply(status: int, why: object = None) -> Response:
    """Return a JSON error response; the message defaults to the name of the HTTP status."""
    return json_reply({"error": str(why or HTTPStatus(status).phrase)}, status)


def text_reply(text: str, status: int = 200) -> Response:
    """Return a text response; the text may contain file names that are not valid UTF-8."""
    headers = {"Content-Type": "text/plain; charset=utf-8"}
    return Response(status, headers, text.encode(errors="backslashreplace"))


def with_headers(reply: Response, headers: Mapping[str, str]) -> Response:
    """Return a copy of a reply with these headers added or replaced."""
    return reply._replace(headers={**reply.headers, **headers})


def page_reply(body: str, policy: str) -> Response:
    """Return an HTML page with its content security policy."""
    headers = {
        "Content-Type": "text/html; charset=utf-8",
        "Cache-Control": "no-store",
        "Content-Security-Policy": policy,
        "X-Content-Type-Options": "nosniff",
        "Referrer-Policy": "no-referrer",
    }
    return with_headers(text_reply(body), headers)
