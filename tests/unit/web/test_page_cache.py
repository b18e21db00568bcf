"""Tests that large pages are cached briefly, and that small ones are always rebuilt."""

import asyncio

from rrdns.web.page_cache import LARGE_BYTES, PageCache
from rrdns.web.replies import Response, text_reply


async def test_a_large_page_is_made_once_for_many() -> None:
    made = 0

    async def make():
        nonlocal made
        made += 1
        await asyncio.sleep(0)
        return Response(200, {"Content-Type": "text/html"}, bytes(LARGE_BYTES))

    kept = PageCache(seconds=60)
    pages = await asyncio.gather(*(kept.get("page", make) for _ in range(20)))
    assert made == 1
    assert {(page.headers["Content-Type"], page.body) for page in pages} == {
        ("text/html", bytes(LARGE_BYTES))
    }
    await kept.get("another", make)
    await kept.get("page", make)
    assert made == 2
    nothing_kept = PageCache(seconds=0)
    for _ in range(3):
        await nothing_kept.get("page", make)
    assert made == 5


async def test_small_pages_and_errors_are_always_new() -> None:
    numbers = iter(range(100))

    async def small():
        return text_reply(str(next(numbers)))

    async def error():
        return Response(500, {}, bytes(LARGE_BYTES) + bytes([next(numbers)]))

    kept = PageCache(seconds=60)
    for make in (small, error):
        first, second = await kept.get("page", make), await kept.get("page", make)
        assert first.body != second.body
