"""Measures a cluster's DNS latency while etcd is paused, slow and down."""

import asyncio
import os
import signal
import time
from collections.abc import Iterable

from bench.failover.watching import Asker

_PACE_SECONDS = 0.005
# To simulate a slow etcd, let it run for only a tenth of the time.
_WORKS_SECONDS, _PAUSES_SECONDS = 0.03, 0.3


async def waits(askers: Iterable[Asker], etcd: int, seconds: float) -> list[float]:
    """Query every 5 ms while etcd is paused, slow and down, each for `seconds`; return latencies.

    `etcd` is the process ID. The process is dead afterwards.
    """
    found: list[float] = []
    over = asyncio.Event()
    asking = [asyncio.create_task(_ask(asker, found, over)) for asker in askers]
    os.kill(etcd, signal.SIGSTOP)
    await asyncio.sleep(seconds)
    for _ in range(round(seconds / (_WORKS_SECONDS + _PAUSES_SECONDS))):
        os.kill(etcd, signal.SIGCONT)
        await asyncio.sleep(_WORKS_SECONDS)
        os.kill(etcd, signal.SIGSTOP)
        await asyncio.sleep(_PAUSES_SECONDS)
    os.kill(etcd, signal.SIGKILL)
    await asyncio.sleep(seconds)
    # Use an event, because Python 3.11 can lose a cancellation that coincides with an answer.
    over.set()
    await asyncio.gather(*asking)
    return found


async def _ask(asker: Asker, found: list[float], over: asyncio.Event) -> None:
    while not over.is_set():
        began = time.monotonic()
        await asker.answers()
        found.append(time.monotonic() - began)
        await asyncio.sleep(_PACE_SECONDS)
