import asyncio

import pytest
from aiohttp import StreamReader, web
from aiohttp.base_protocol import BaseProtocol
from aiohttp.test_utils import RawTestServer
from support.servers.fake_resolver import fake_resolver

from rrdns.dns.client.resolver import DnsClient
from rrdns.features.audit import mta_sts_lookup as policies
from rrdns.features.audit.mta_sts_lookup import parse_policy
from rrdns.features.audit.observed import StsFailure, StsPolicy
from rrdns.model.names import from_text


@pytest.mark.parametrize(
    ("text", "policy"),
    [
        (
            "mode: enforce\r\nversion: STSv1 \r\nmx: MX1.example.com.\r\nmx: *.example.net\r\n"
            "max_age: 0\r\nmode: none\r\n",
            StsPolicy("enforce", ("mx1.example.com", "*.example.net")),
        ),
        ("version: STSv1\nmode: none\nmax_age: 86400\n", StsPolicy("none", ())),
        ("version: STSv1\nmode: enforce\nmax_age: 86400\n", None),
        ("version: STSv1\nmode: enforce\nmx: a.test\n", None),
        ("version: STSv1\nmode: strict\nmx: a.test\nmax_age: 1\n", None),
        ("version: STSv2\nmode: none\nmax_age: 1\n", None),
        ("<html>\nmx: a\n", None),
        ("", None),
    ],
)
def test_a_policy_file_is_read(text: str, policy: StsPolicy | None) -> None:
    assert parse_policy(text) == policy


async def _received(*pieces: bytes) -> str | None:
    loop = asyncio.get_running_loop()
    protocol = BaseProtocol(loop)
    protocol.connection_made(asyncio.Transport())
    stream = StreamReader(protocol, 1 << 16, loop=loop)
    reading = asyncio.create_task(policies._text(stream))
    for piece in pieces:
        # Yield to the reader, so that it consumes each chunk before the next one arrives.
        await asyncio.sleep(0)
        stream.feed_data(piece)
        await asyncio.sleep(0)
    stream.feed_eof()
    return await reading


async def test_a_policy_may_come_in_pieces_and_has_an_end() -> None:
    assert await _received(b"version: STSv1\nmx: a\n", b"mx: b\n") == (
        "version: STSv1\nmx: a\nmx: b\n"
    )
    assert await _received(*[b"x" * 1000] * 66) is None


@pytest.mark.parametrize(
    ("records", "counts"),
    [
        (["v=STSv1; id=2026;"], True),
        (["v=STSv1 ;id=2026", "site=1"], True),
        (["v=STSv1; x=y; id=2026"], True),
        (["v=STSv1; id=2026-12-24"], False),
        (["v=STSv1;"], False),
        (["v=STSv2; id=1"], False),
        (["v=STSv1; id=1;", "v=STSv1; id=2;"], False),
    ],
)
async def test_senders_look_for_a_policy_that_is_announced_once(monkeypatch, records, counts):
    async def fetch(_, host):
        assert host == "mta-sts.shop.test"
        return "version: STSv1\nmode: none\nmax_age: 1\n"

    monkeypatch.setattr(policies.Policies, "_fetch", fetch)
    lines = [f'_mta-sts.shop.test. 60 TXT "{each}"' for each in records]
    with fake_resolver(*lines) as resolver:
        found = await policies.Policies(DnsClient(resolver.endpoint, 1000)).find(
            from_text("shop.test")
        )
    assert found == (StsPolicy("none", ()) if counts else None)


async def _find(*, is_failing: bool = False) -> StsPolicy | StsFailure | None:
    with fake_resolver('_mta-sts.shop.test. 60 TXT "v=STSv1; id=1"') as resolver:
        if is_failing:
            resolver.failing.add("_mta-sts.shop.test.")
        finder = policies.Policies(DnsClient(resolver.endpoint, 1000))
        try:
            return await finder.find(from_text("shop.test"))
        finally:
            await finder.close()


async def test_a_failed_lookup_is_not_taken_for_no_policy():
    assert await _find(is_failing=True) == StsFailure("the lookup of the TXT record fails")
    assert await _find() == StsFailure("mta-sts.shop.test has no address")


@pytest.mark.parametrize(
    ("status", "kind", "text", "reason"),
    [
        (404, "text/plain", "", "HTTP status 404, text/plain"),
        (200, "text/html", "", "HTTP status 200, text/html"),
        (200, "text/plain", "parked", "the file is not a valid policy"),
        pytest.param(200, "text/plain", "x" * 70_000, "the file is too large", id="large"),
    ],
)
async def test_a_useless_response_is_not_taken_for_no_policy(
    monkeypatch, status, kind, text, reason
):
    async def respond(_):
        return web.Response(status=status, content_type=kind, text=text)

    async with RawTestServer(respond) as server:
        monkeypatch.setattr(
            "rrdns.features.domain_sources.http_client.request_options",
            lambda *_, **__: {"url": server.make_url("/")},
        )
        assert await _find() == StsFailure(reason)
