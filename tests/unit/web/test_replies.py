"""Tests that JSON replies are marked as not cacheable."""

from rrdns.web.replies import json_reply


def test_a_document() -> None:
    reply = json_reply({"a": 1}, 409)
    headers = {"Content-Type": "application/json", "Cache-Control": "no-store"}
    assert reply == (409, headers, b'{"a": 1}\n')
