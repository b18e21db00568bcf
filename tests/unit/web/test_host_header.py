"""Tests which Host headers the HTTP server accepts (protection against DNS rebinding)."""

import asyncio
import socket

import pytest
from support.stages.web import FakeBackend
from support.worlds.views import cluster

from rrdns.model.endpoints import Endpoint
from rrdns.web.app import make_app
from rrdns.web.connections import serve
from rrdns.web.host_header import known_hosts
from rrdns.web.sockets import bind_tcp, tcp_endpoint


async def ask(head: str) -> int:
    """Send a request to a server named ns1.example.com, and return the HTTP status."""
    app = known_hosts(lambda: ["NS1.example.com."], make_app(FakeBackend(cluster())))
    sock = bind_tcp(Endpoint("127.0.0.1", 0))
    endpoint = tcp_endpoint(sock)
    connections = await serve(sock, app)
    try:
        reader, writer = await asyncio.open_connection("127.0.0.1", endpoint.port)
        writer.write(head.encode() + b"\r\n\r\n")
        status = int((await reader.readline()).split()[1])
        writer.close()
        await writer.wait_closed()
        return status
    finally:
        await connections.close()


@pytest.mark.parametrize(
    "host",
    ["127.0.0.1:9353", "[::1]:9353", "localhost", "ns1.example.com.:80", socket.gethostname()],
)
async def test_its_addresses_and_names_are_answered(host: str) -> None:
    assert await ask(f"GET /api/v1/status HTTP/1.1\r\nHost: {host}") == 200


async def test_foreign_names_are_not_but_for_programs() -> None:
    rebound = "HTTP/1.1\r\nHost: rebound.example"
    assert await ask(f"GET /api/v1/status {rebound}") == 421
    assert await ask(f"GET / {rebound}") == 421
    assert await ask(f"GET /healthz {rebound}") == 200
    prometheus = "User-Agent: Prometheus/2.42.0\r\nAccept: text/plain\r\nAccept-Encoding: gzip"
    assert await ask(f"GET /metrics {rebound}\r\n{prometheus}") == 200


@pytest.mark.parametrize(
    "header",
    [
        # Over plain HTTP a browser sends no Sec-Fetch headers, and a web page can suppress the
        # Referer, so other headers must also identify a browser.
        "Accept-Language: de",
        "User-Agent: Mozilla/5.0 (X11; Linux x86_64)",
        "Sec-Fetch-Site: same-origin",
        "Origin: http://rebound.example",
    ],
)
async def test_no_page_of_a_browser_reads_metrics_by_a_foreign_name(header: str) -> None:
    assert await ask(f"GET /metrics HTTP/1.1\r\nHost: rebound.example\r\n{header}") == 421


async def test_a_load_balancer_that_names_no_host_is_answered():
    assert await ask("GET /api/v1/status HTTP/1.0") == 200
