"""Tests the HTTP routes under /api/v1/dnssec."""

from pathlib import Path

from support.stages.web import FakeBackend, control_client, tcp_client
from support.worlds.views import cluster


async def test_everybody_may_read_and_only_the_control_socket_changes(tmp_path: Path) -> None:
    backend = FakeBackend(cluster())
    async with tcp_client(backend) as session:
        async with session.get("/api/v1/dnssec") as response:
            assert await response.json() == {
                "zones": [{"zone": "example.com"}],
                "troubles": ["the key of lost.test is gone"],
            }
        async with session.get("/api/v1/dnssec/other.test") as response:
            assert response.status == 404
            assert (await response.json())["error"] == "other.test is not signed here"
        async with session.post("/api/v1/dnssec/example.com/roll") as response:
            assert response.status in (404, 405)
    async with control_client(backend, tmp_path) as session:
        path = "/api/v1/dnssec/example.com"
        async with session.post(f"{path}/roll", json={"confirmed": True}) as response:
            assert await response.json() == {"zone": "example.com", "ds_seen": True}
        async with session.post(f"{path}/withdraw") as response:
            assert response.status == 409
            assert (await response.json())["error"] == "not now: False"
        async with session.post(f"{path}/roll", data=b"{") as response:
            assert response.status == 400
