"""Tests that HTTP requests in several threads share one digest of the answers."""

import asyncio

from support.worlds.tables import snapshot_of

from rrdns.service.digest import SharedDigest


async def test_all_threads_get_the_same() -> None:
    digest, snapshot = SharedDigest(), snapshot_of()
    found = await asyncio.gather(*(asyncio.to_thread(digest.of, snapshot) for _ in range(8)))
    assert len(set(found)) == 1
