"""How documents and texts are sent."""

import json
from collections.abc import Mapping
from http import HTTPStatus
from typing import Any, NamedTuple


class Reply(NamedTuple):
    """What a request gets; the connection adds the headers for length and date."""

    status: int
    headers: Mapping[str, str]
    body: bytes


def json_reply(value: Any, status: int = 200) -> Reply:
    """Return a reply with a document, which comes from no cache."""
    headers = {"Content-Type": "application/json", "Cache-Control": "no-store"}
    return Reply(status, headers, json.dumps(value).encode() + b"\n")


def error_reply(status: int, why: object = None) -> Reply:
    """Return a document with the reason for a refusal; by default, the name of the status."""
    return json_reply({"error": str(why or HTTPStatus(status).phrase)}, status)


def text_reply(text: str, status: int = 200) -> Reply:
    """Return a reply with a text; the names of files in it may be no UTF-8."""
    headers = {"Content-Type": "text/plain; charset=utf-8"}
    return Reply(status, headers, text.encode(errors="backslashreplace"))


def with_headers(reply: Reply, headers: Mapping[str, str]) -> Reply:
    """Return a reply with more headers, or with other values for them."""
    return reply._replace(headers={**reply.headers, **headers})
