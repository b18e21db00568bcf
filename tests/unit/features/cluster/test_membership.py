"""Tests cluster members that communicate through a real etcd."""

import asyncio
import json
import socket
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest
from support.servers.etcd import EtcdServer
from support.waiting import until

from rrdns.features.cluster.etcd import DEADLINE_SECONDS, Etcd, EtcdError, connect
from rrdns.features.cluster.keys import Member, write_member
from rrdns.features.cluster.membership import Membership
from rrdns.features.cluster.model import ClusterSettings, EtcdSettings
from rrdns.features.cluster.override_records import Record
from rrdns.model.assessment import Evidence
from rrdns.model.targets import Check, TargetKey, Verdict
from rrdns.selection.overrides import NodeRole

TARGET = TargetKey("192.0.2.11", 25, Check.EHLO)
OTHER = TargetKey("192.0.2.12", 25, Check.EHLO)
EVIDENCE = Evidence(frozenset({"fast", "mail"}), frozenset({"rcpt"}))
PLACE: NodeRole = ("server1", None)
MEMBER = Member("1", 5.0, "0.2.0", 2)
DOWN = Record(Verdict.DOWN, 1000.0, "ns1", "new disks")
LIFTED = Record(None, 2000.0, "ns1")


class Heard:
    """Records the events that a member passes to its listener; tests may replace `on_votes`."""

    def __init__(self) -> None:
        self.wakes: list[TargetKey] = []
        self.orders: list[Record] = []
        self.on_votes: Callable[[], None] = lambda: None

    def on_wake(self, target: TargetKey) -> None:
        self.wakes.append(target)

    def on_override(self, place: NodeRole, record: Record) -> None:
        assert place == PLACE
        self.orders.append(record)


@pytest.fixture(autouse=True)
def _long_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("rrdns.features.cluster.etcd.DEADLINE_SECONDS", 60.0)


@pytest.fixture(scope="module")
def etcd(tmp_path_factory: pytest.TempPathFactory) -> Iterator[EtcdServer]:
    server = EtcdServer(tmp_path_factory.mktemp("etcd"))
    with server.running():
        yield server


def _settings(etcd: EtcdServer, prefix: str, lease_seconds: int = 600) -> ClusterSettings:
    # The first endpoint is unreachable, so the member has to move on to the second.
    endpoints = ("http://127.0.0.1:1", etcd.endpoint)
    return ClusterSettings(EtcdSettings(endpoints), prefix=prefix, lease_seconds=lease_seconds)


@asynccontextmanager
async def member(settings: ClusterSettings, name: str) -> AsyncIterator[tuple[Membership, Heard]]:
    heard = Heard()
    membership = Membership(settings, name, "0.2.0", heard)
    running = asyncio.create_task(membership.run())
    try:
        yield membership, heard
    finally:
        running.cancel()
        with suppress(asyncio.CancelledError):
            await running


async def test_votes_wakes_and_overrides_reach_the_others(etcd: EtcdServer) -> None:
    settings = _settings(etcd, "/one")
    async with member(settings, "ns1") as (one, _), AsyncExitStack() as stack:
        await until(lambda: one.connected, "ns1 is connected")
        one.cast({TARGET: Verdict.UP, OTHER: Verdict.DOWN}, {OTHER: EVIDENCE})
        assert await one.share({PLACE: DOWN}, 30.0) is None
        assert await one.late(0.0) == []
        # A member that joins later gets the existing votes and overrides.
        two, heard = await stack.enter_async_context(member(settings, "ns2"))
        await until(lambda: heard.orders == [DOWN], "the order is followed")
        await until(lambda: two.votes.get("ns1") == {TARGET: Verdict.UP, OTHER: Verdict.DOWN})
        assert set(two.members) >= {"ns1"}
        assert two.details["ns1"] == {OTHER: EVIDENCE}
        one.cast({TARGET: Verdict.DOWN}, {})
        one.wake(TARGET)
        await until(lambda: not two.details.get("ns1"), "the evidence is withdrawn")
        await until(lambda: two.votes["ns1"] == {TARGET: Verdict.DOWN}, "the votes changed")
        await until(lambda: heard.wakes == [TARGET], "a wake-up")
        lifted = Record(None, DOWN.stamp - 600, "ns2")
        assert await two.share({PLACE: lifted}, 30.0) is None
        # The override from ns2 wins because it was written later, although the clock of ns2 is ten
        # minutes slow.
        await until(lambda: one.overrides.applied[PLACE] == lifted, "the later order counts")
        assert await two.late(30.0) == []
        one.overrides.revisions[PLACE] += 1
        assert await one.late(0.0) == ["ns2"]
        await stack.aclose()
        await until(lambda: "ns2" not in one.members, "ns2 left at once")
        assert one.pool.left.keys() == {"ns2"}


async def test_votes_count_while_a_member_connects_again(
    etcd: EtcdServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    settings = _settings(etcd, "/again")
    seen = []
    async with member(settings, "ns1") as (one, _), member(settings, "ns2") as (two, heard):
        one.cast({TARGET: Verdict.DOWN, OTHER: Verdict.UP}, {})
        await until(lambda: len(two.votes.get("ns1", ())) == 2, "the votes are there")
        heard.on_votes = lambda: seen.append(dict(two.votes["ns1"]))
        # ns1 withdraws its vote on one target, and loses its etcd connection while writing that.
        monkeypatch.setattr(Etcd, "write", Mock(side_effect=EtcdError("a trouble")))
        one.cast({TARGET: Verdict.DOWN}, {})
        await until(lambda: not one.connected, "ns1 has lost its connection")
        monkeypatch.undo()
        await until(lambda: two.votes["ns1"] == {TARGET: Verdict.DOWN}, "one vote is withdrawn")
    assert all(votes[TARGET] is Verdict.DOWN for votes in seen)


@pytest.mark.slow
async def test_overrides_without_etcd_are_passed_on_later(etcd: EtcdServer, tmp_path: Path) -> None:
    server = EtcdServer(tmp_path)
    async with member(_settings(server, "/two", lease_seconds=2), "ns1") as (one, _):
        assert await one.share({PLACE: DOWN}, 30.0) is not None
        await until(lambda: one.alone, "ns1 is alone")
        with server.running():
            await until(lambda: one.connected and not one.alone, "ns1 is connected")
            await until(lambda: one.overrides.synced.get(PLACE) == DOWN, "the order is in etcd")
            one.cast({TARGET: Verdict.UP}, {})
            await until(lambda: "up" in server.ctl("get", "--prefix", "/two/1/votes"))
            # If its keys are deleted from etcd, the member writes them again.
            server.ctl("del", "--prefix", "/two")
            await until(lambda: "new disks" in server.ctl("get", "--prefix", "/two/1/orders"))
            await until(lambda: "ns1" in server.ctl("get", "--prefix", "/two/1/members"))
            await until(lambda: "up" in server.ctl("get", "--prefix", "/two/1/votes"))
        await until(lambda: not one.connected, "etcd is away")
        await until(lambda: one.alone, "ns1 is alone again")


@pytest.mark.slow
async def test_a_backup_of_etcd_brings_no_override_back(tmp_path: Path) -> None:
    server = EtcdServer(tmp_path)
    settings = _settings(server, "/backup")
    with server.running():
        async with member(settings, "ns1") as (one, _):
            await until(lambda: one.connected, "ns1 is connected")
            assert await one.share({PLACE: DOWN}, 30.0) is None
            server.ctl("snapshot", "save", str(tmp_path / "backup"))
            assert await one.share({PLACE: LIFTED}, 30.0) is None
    server.restore(tmp_path / "backup")
    # The rrdns server has restarted too, and knows only the overrides that it saved.
    async with member(settings, "ns1") as (again, heard):
        again.overrides = one.overrides
        with server.running():
            await until(lambda: "auto" in server.ctl("get", "--prefix", "/backup/1/orders"))
        assert heard.orders == []


def _fill(server: EtcdServer) -> None:
    while True:
        server.ctl("put", "/other", "x" * 100_000)


@pytest.mark.slow
async def test_a_full_etcd_leaves_a_server_alone_until_it_takes_writes(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    server = EtcdServer(tmp_path, f"--quota-backend-bytes={1 << 20}")
    with server.running():
        async with member(_settings(server, "/full", lease_seconds=2), "ns1") as (one, _):
            await until(lambda: one.connected, "ns1 is connected")
            with pytest.raises(AssertionError, match="database space exceeded"):
                await asyncio.to_thread(_fill, server)
            one.cast({TARGET: Verdict.DOWN}, {})
            await until(lambda: one.alone, "ns1 is alone")

            async def is_refused_as_full() -> bool:
                error = await one.share({PLACE: DOWN}, 0.1)
                assert error is not None
                return "space exceeded" in error

            # The member's lease may have expired first.
            await until(is_refused_as_full, "the reason")
            header = json.loads(server.ctl("get", "/other", "--write-out=json"))["header"]
            server.ctl("compact", str(header["revision"]))
            server.ctl("defrag")
            server.ctl("alarm", "disarm")
            await until(lambda: one.connected and not one.alone, "ns1 is a member again")
            await until(lambda: "down" in server.ctl("get", "--prefix", "/full/1/votes"))
    assert "event=cluster_full" in caplog.text


async def test_two_servers_with_one_name_are_reported(
    etcd: EtcdServer, caplog: pytest.LogCaptureFixture
) -> None:
    settings = _settings(etcd, "/three", lease_seconds=2)
    async with member(settings, "ns1") as (one, _), member(settings, "ns1") as (two, _):
        await until(lambda: one.name_taken and two.name_taken, "both notice")
    assert "event=cluster_name_taken name=ns1" in caplog.text


async def test_nonsense_below_the_prefix_is_ignored(etcd: EtcdServer, caplog) -> None:
    settings = replace(_settings(etcd, "/four"), quorum=2)
    for key in ("votes/x/1.2.3.4,a,b", "votes/x", "members/x", "orders/", "orders/a", "odd", ""):
        etcd.ctl("put", f"/four/1/{key}", "\x01{")
    async with connect(settings.etcd, etcd.endpoint) as client:
        for number in range(4):
            await client.replace(f"/four/1/votes/{number}", b"x" * 1_400_000, 0)
    async with member(settings, "ns1") as (one, heard):
        await until(lambda: one.connected, "ns1 is connected")
        lease = etcd.ctl("lease", "grant", "600").split()[1]
        for name in ("ns8", "ns9"):
            value = write_member(MEMBER).decode()
            etcd.ctl("put", f"/four/1/members/{name}", value, f"--lease={lease}")
        # Votes from a server that is not a member, and invalid values, are ignored.
        etcd.ctl("put", "/four/1/votes/ns7/192.0.2.11,25,ehlo", "down")
        etcd.ctl("put", "/four/1/votes/ns9/192.0.2.11,25,ehlo", "down")
        etcd.ctl("put", "/four/1/votes/ns9/192.0.2.11,25,ehlo", "dwon")
        etcd.ctl("put", "/four/1/orders/server1", "[]")
        etcd.ctl("put", "/four/1/votes/ns8/192.0.2.11,25,ehlo", "up")
        await until(lambda: "ns8" in one.votes, "the last event")
        assert one.votes == {"ns1": {}, "ns8": {TARGET: Verdict.UP}, "ns9": {}}
        assert (heard.orders, heard.wakes) == ([], [])
    ignored = [line for line in caplog.messages if "event=cluster_key_ignored" in line]
    for key, times in (("orders/server1", 1), ("members/x", 1), ("votes/ns9", 1), ("ns8", 0)):
        assert sum(key in line for line in ignored) == times


@pytest.mark.slow
async def test_an_override_passes_an_etcd_that_answers_two_seconds_late(etcd, monkeypatch):
    monkeypatch.setattr("rrdns.features.cluster.etcd.DEADLINE_SECONDS", DEADLINE_SECONDS)
    delay, loop, transports = 0.0, asyncio.get_running_loop(), []

    class Upstream(asyncio.Protocol):
        def __init__(self, client):
            self.client = client

        def data_received(self, data):
            loop.call_later(delay, lambda: self.client.is_closing() or self.client.write(data))

    class Relay(asyncio.Protocol):
        def connection_made(self, transport):
            self.socket = socket.create_connection(("127.0.0.1", int(etcd.endpoint.split(":")[-1])))
            connecting = loop.create_connection(lambda: Upstream(transport), sock=self.socket)
            transports.append((transport, loop.create_task(connecting)))

        def data_received(self, data):
            self.socket.sendall(data)

    proxy = await loop.create_server(Relay, "127.0.0.1", 0)
    endpoint = f"http://127.0.0.1:{proxy.sockets[0].getsockname()[1]}"
    settings = ClusterSettings(EtcdSettings((endpoint,)), prefix="/late")
    async with member(settings, "ns1") as (one, _), member(settings, "ns2") as (two, heard):
        await until(lambda: one.connected and two.connected, "both are connected")
        delay = 2.1
        assert await one.share({PLACE: DOWN}, 60.0) is None
        await until(lambda: heard.orders, "ns2 has the override")
        delay = 0.0
    proxy.close()
    for transport, connecting in transports:
        transport.abort()
        (await connecting)[0].abort()


@pytest.fixture(scope="module")
def guarded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[EtcdServer]:
    """An etcd whose authentication tokens expire after one second without a request."""
    server = EtcdServer(tmp_path_factory.mktemp("guarded"), "--auth-token-ttl=1")
    with server.running():
        yield server


@pytest.mark.slow
async def test_a_password_works_before_and_after_etcd_requires_it(
    guarded: EtcdServer, tmp_path: Path
) -> None:
    """Enable authentication as docs/cluster.md describes; an expired token needs no reconnect."""
    (tmp_path / "password").write_text("secret\n")
    settings = EtcdSettings(
        (guarded.endpoint,), username="rrdns", password_file=f"{tmp_path}/password"
    )
    async with connect(settings, guarded.endpoint) as client:
        assert await client.replace("/rrdns/1/one", b"1", 0) is not None
        for words in (
            "user add root:root", "user grant-role root root", "role add rrdns",
            "role grant-permission rrdns --prefix=true readwrite /rrdns/",
            "user add rrdns:secret", "user grant-role rrdns rrdns", "auth enable",
        ):  # fmt: skip
            await asyncio.to_thread(guarded.ctl, *words.split())
        assert set((await client.read("/rrdns/"))[1]) == {"/rrdns/1/one"}
        # A request renews its token, so each pause is longer, until one outlasts the token.
        token, pause_seconds = client._metadata, 1.0
        while client._metadata == token:
            pause_seconds *= 2
            assert pause_seconds < 60
            await asyncio.sleep(pause_seconds)
            assert set((await client.read("/rrdns/"))[1]) == {"/rrdns/1/one"}


async def test_a_wake_up_that_was_not_written_is_written_later(
    etcd: EtcdServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    settings = replace(_settings(etcd, "/later"), lease_seconds=60)
    async with member(settings, "ns1") as (one, _), member(settings, "ns2") as (two, heard):
        await until(lambda: one.connected and two.connected, "both are connected")
        write = Etcd.write

        # The other member's writes must pass, or it would reconnect and miss the wake-up.
        async def without_wakes(client, changes, lease):
            if any("/wakes/" in key for key in changes):
                raise EtcdError("a trouble")
            await write(client, changes, lease)

        monkeypatch.setattr(Etcd, "write", without_wakes)
        one.wake(TARGET)
        await until(lambda: not one.connected, "ns1 has lost its connection")
        monkeypatch.undo()
        await until(lambda: heard.wakes == [TARGET], "the wake-up arrives")


async def test_a_member_that_is_cancelled_twice_leaves_no_task_that_could_fail_unhandled(
    etcd: EtcdServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    revoking: list[asyncio.Task[None] | None] = []

    async def hangs(_etcd: Etcd, _lease: int) -> None:
        revoking.append(asyncio.current_task())
        await asyncio.Event().wait()

    monkeypatch.setattr(Etcd, "revoke", hangs)
    membership = Membership(_settings(etcd, "/twice/"), "ns1", "0.2.0", Heard())
    running = asyncio.create_task(membership.run())
    await until(lambda: membership.connected)
    running.cancel()
    await until(lambda: revoking)
    running.cancel()
    await asyncio.wait([running])
    assert all(task.done() for task in revoking)
