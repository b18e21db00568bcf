"""Queries to a resolver on loopback: rate limiting, timeouts and the shared result cache."""

import asyncio

import pytest
from support.servers.fake_resolver import fake_resolver
from support.waiting import until

from rrdns.dns.client import resolver as asker_module
from rrdns.dns.client.replies import records
from rrdns.dns.client.resolver import (
    DnsClient,
    QueryPacer,
    ResolverUnavailableError,
    SharedCache,
    system_resolvers,
)
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX, SERVFAIL
from rrdns.process import task_watch

HOST = from_text("mx.test.")


async def test_records_are_in_wire_format() -> None:
    answers = (
        "mx.test. 60 A 192.0.2.1",
        'mx.test. 60 TXT "v=spf1 " "-all"',
        "mx.test. 5 MX 1 MX.test.",
    )
    with fake_resolver(*answers) as resolver:
        asker = DnsClient(resolver.endpoint, 10_000)
        assert await asker.addresses(HOST) == ("192.0.2.1",)
        assert await asker.texts(HOST) == ("v=spf1 -all",)
        reply = await asker.query(HOST, MX)
        assert reply is not None
        assert records(reply, MX) == [(b"\0\1" + HOST, 5)]
        assert records(reply, MX, from_text("other.test.")) == []
        resolver.failing.add("mx.test.")
        assert await asker.texts(HOST) is None
        assert asker.asked == sum(resolver.asked.values()) == 5


async def test_a_resolver_that_stopped_answering_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(asker_module, "_TIMEOUT_SECONDS", 0.05)
    with fake_resolver() as resolver:
        resolver.silent |= {"mx.test.", "."}
        asker = DnsClient(resolver.endpoint, 10_000)
        with pytest.raises(ResolverUnavailableError, match="does not answer: name another one"):
            await asker.query(HOST, MX)


async def test_the_next_resolver_takes_the_place_of_one_that_gives_no_answers(monkeypatch):
    with fake_resolver("mx.test. 5 MX 1 mx.test.") as good, fake_resolver() as bad:
        bad.shorten_silence(monkeypatch)
        for way in (bad.silent, bad.refusing):
            way |= {"mx.test.", "."}
            asker = DnsClient(bad.endpoint, 10_000, (good.endpoint,))
            await asker.check()
            assert len(records(await asker.query(HOST, MX), MX)) == 1
            assert asker.resolver == good.endpoint
            way.clear()
        bad.refusing.add(".")
        with pytest.raises(ResolverUnavailableError, match="refuses queries from this machine"):
            await DnsClient(bad.endpoint, 10_000, (bad.endpoint,)).check()


def test_the_system_resolvers_match_the_c_library(tmp_path):
    file = tmp_path / "resolv.conf"
    file.write_text(
        "# nameserver 192.0.2.1\n; x\nsearch test\noptions edns0 rotate\nnameserver\n"
        "nameserver 192.0.2.53 # mine\r\n  nameserver\tfe80::1%lo\nnameserver dns.test\n"
    )
    addresses = [each.address for each in system_resolvers(str(file))]
    assert addresses == ["192.0.2.53", "fe80::1%lo"]
    file.write_text("options edns0\n")
    for path in (file, tmp_path / "none"):
        assert system_resolvers(str(path)) == (Endpoint("127.0.0.1", 53),)


async def test_a_resolver_that_fails_at_everything_is_named():
    with fake_resolver() as resolver:
        resolver.failing.add("mx.test.")
        asker = DnsClient(resolver.endpoint, 10_000)

        async def ask_often():
            for _ in range(60):
                assert (await asker.query(HOST, MX)).rcode == SERVFAIL

        await ask_often()
        resolver.failing.add(".")
        with pytest.raises(ResolverUnavailableError, match="answers SERVFAIL to all queries"):
            await ask_often()


async def test_questions_are_spread_evenly() -> None:
    pace, loop = QueryPacer(100), asyncio.get_running_loop()
    begun = loop.time()
    for _ in range(4):
        await pace.turn()
    assert loop.time() - begun >= 0.029


async def test_concurrent_callers_share_one_call() -> None:
    worked: list[str] = []

    async def work_out(key: str) -> str:
        worked.append(key)
        await asyncio.sleep(0)
        return key.upper()

    shared = SharedCache(work_out)
    assert await asyncio.gather(*map(shared.get, "aab")) == ["A", "A", "B"]
    assert worked == ["a", "b"]


async def test_a_shared_lookup_may_fail_after_its_callers_were_cancelled(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(task_watch, "_GRACE_SECONDS", 0.01)
    has_begun, is_silent = asyncio.Event(), asyncio.Event()

    async def look_up(_: str) -> None:
        has_begun.set()
        await is_silent.wait()
        raise ResolverUnavailableError("silent")

    shared, watch = SharedCache(look_up), task_watch.TaskWatch()
    with watch.installed():
        caller = asyncio.create_task(shared.get("a"))
        await has_begun.wait()
        # Failures are reported in order, so this one marks the end.
        last = asyncio.create_task(look_up("b"), name="last")
        caller.cancel()
        await asyncio.wait([caller])
        is_silent.set()
        await until(lambda: last.get_name() in " ".join(watch.troubles()))
    assert (len(watch.troubles()), len(caplog.records)) == (1, 1)
    with pytest.raises(ResolverUnavailableError):
        await shared.get("a")
