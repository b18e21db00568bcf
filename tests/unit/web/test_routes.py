"""Tests routing HTTP requests to handlers, and the request data that a handler gets."""

import json

import pytest

from rrdns.web.replies import json_reply
from rrdns.web.routes import Request, Routes


async def pieces(*body):
    for piece in body:
        yield piece


async def parts(request):
    return json_reply(request.parts)


async def length(request):
    return json_reply(len(await request.read(4)))


ROUTES = Routes({("PUT", "/a/{name}"): length, ("GET", "/a/{name}"): parts})


@pytest.mark.parametrize(
    ("method", "target", "body", "status", "document"),
    [
        ("GET", "/a/b%2Fc%20%C3%BC+?x=1", (), 200, {"name": "b/c ü+"}),
        ("HEAD", "http://ns1.example.com:9353/%61/b", (), 200, {"name": "b"}),
        ("PUT", "/a/b", (b"12", b"34"), 200, 4),
        ("PUT", "/a/b", (b"12", b"345"), 413, {"error": "Request Entity Too Large"}),
        ("POST", "/a/b", (), 405, {"error": "Method Not Allowed"}),
        *(
            ("GET", path, (), 404, {"error": "Not Found"})
            for path in ("/a/", "/a/b/", "//a/b", "*")
        ),
    ],
)
async def test_routes(method, target, body, status, document):
    reply = await ROUTES(Request(method, target, (), pieces(*body)))
    assert (reply.status, json.loads(reply.body)) == (status, document)
    assert reply.headers.get("Allow") == ("GET,HEAD,PUT" if status == 405 else None)


def test_duplicates_in_a_request():
    request = Request("GET", "/?a=1+2&a=3&b=", [("accept", "x"), ("accept", "y")], pieces())
    assert [request.parameter(key) for key in "abc"] == ["1 2", "", None]
    assert request.query["a"] == ["1 2", "3"]
    assert request.headers == {"accept": "x, y"}
