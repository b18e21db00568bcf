"""Tests the etcd client against a real etcd."""

from collections.abc import Iterator

import pytest
from support.servers.etcd import EtcdServer

from rrdns.features.cluster.etcd import EtcdError, Item, connect
from rrdns.features.cluster.model import EtcdSettings


@pytest.fixture(autouse=True)
def _long_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("rrdns.features.cluster.etcd.DEADLINE_SECONDS", 60.0)


@pytest.fixture(scope="module")
def etcd(tmp_path_factory: pytest.TempPathFactory) -> Iterator[EtcdServer]:
    server = EtcdServer(tmp_path_factory.mktemp("etcd"))
    with server.running():
        yield server


async def test_a_key_is_replaced_only_as_it_was_seen(etcd: EtcdServer) -> None:
    async with connect(EtcdSettings((etcd.endpoint,)), etcd.endpoint) as client:
        first = await client.replace("/a/key", b"one", 0)
        assert first is not None
        assert first.value == b"one"
        # A write with an outdated revision changes nothing, and returns the current value.
        assert await client.replace("/a/key", b"two", 0) == first._replace(created=first.revision)
        second = await client.replace("/a/key", b"two", first.revision)
        assert second is not None
        stored = Item(b"two", second.revision, created=first.revision)
        assert (await client.read("/a/"))[1] == {"/a/key": stored}


async def test_a_watch_says_that_changes_were_compacted_away(etcd: EtcdServer) -> None:
    async with connect(EtcdSettings((etcd.endpoint,)), etcd.endpoint) as client:
        for number in range(3):
            etcd.ctl("put", "/b/key", str(number))
        revision, _ = await client.read("/b/")
        etcd.ctl("compact", str(revision))
        with pytest.raises(EtcdError, match=r"the watch ended: .*compacted"):
            async for _ in client.watch("/b/", revision - 2, 60.0):
                pass
