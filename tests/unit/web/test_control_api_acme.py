import pytest
from support.stages.web import FakeBackend, control_client, tcp_client
from support.worlds.views import cluster

PATH = "/api/v1/acme/mx1.example.com"


async def test_texts_are_set_for_a_time(tmp_path):
    backend = FakeBackend(cluster())
    async with control_client(backend, tmp_path) as client:
        for body in ({"texts": ["a", "b"]}, {"texts": ["c"], "for": "2m"}):
            async with client.put(PATH, json=body) as reply:
                assert (reply.status, await reply.json()) == (200, {"ok": True, "troubles": []})
    assert backend.texts == [
        ("mx1.example.com", ["a", "b"], 600.0),
        ("mx1.example.com", ["c"], 120.0),
    ]


@pytest.mark.parametrize(
    ("path", "body"),
    [
        (PATH, "[]"),
        (PATH, "no JSON"),
        (PATH, '{"texts": "one"}'),
        (PATH, '{"texts": ["one"], "for": "2h"}'),
        ("/api/v1/acme/www.example.com", '{"texts": ["one"]}'),
    ],
)
async def test_errors_are_explained(tmp_path, path, body):
    async with (
        control_client(FakeBackend(cluster()), tmp_path) as client,
        client.put(path, data=body) as reply,
    ):
        assert reply.status == 400
        assert (await reply.json())["error"]


async def test_the_pages_have_no_such_verb():
    async with (
        tcp_client(FakeBackend(cluster())) as client,
        client.put(PATH, json={"texts": ["a"]}) as reply,
    ):
        assert reply.status == 404
