"""Stress test: the C server loops answer queries while another thread keeps reconfiguring them."""

import asyncio
import time
from contextlib import suppress
from itertools import cycle

from support.stages.tcp import Stage, framed, serving
from support.stages.udp import Staged, client, loops
from support.wire.queries import make_query
from support.worlds.tables import configure

from rrdns.model.rrtypes import ANY
from rrdns.model.settings import Limits
from rrdns.selection.snapshot import make_snapshot
from rrdns.server.implementations import NativeImplementation
from rrdns.table.compiler import compile_table

_SESSION_SECONDS = 20.0
_QUESTIONS = [
    make_query("mx1.example.com."),
    make_query("customer.test.", "MX"),
    make_query("nothere.example.com."),
    make_query("mx1.example.com.", ANY),
]
_LIMITS = (Limits(exempt=()), Limits(exempt=(), responses_per_second=5, tcp_connections=6))


async def stir(seconds: float) -> int:
    """Stress the C server loops for `seconds`; return the number of reconfigurations."""
    left, changes = seconds, 0
    end = time.monotonic() + seconds
    while not changes or left > 0:
        with loops("native") as make:
            async with serving("native", _LIMITS[0]) as stage:
                made = [make()[0] for _ in range(2)]
                for loop in made:
                    loop.start()
                changes += await _session(stage, made, min(left, _SESSION_SECONDS))
        left = end - time.monotonic()
    return changes


async def _session(stage: Stage, made: list[Staged], seconds: float) -> int:
    tables = cycle([compile_table(make_snapshot(configure(), {}), number) for number in (2, 3)])
    limits = cycle(_LIMITS)
    end, changes = time.monotonic() + seconds, 0
    askers = [client(loop.port) for loop in made]
    peers = [await stage.connect() for _ in range(4)]
    # Reconfigure at least once, even if starting the loops used up the time.
    while not changes or time.monotonic() < end:
        table, limit = next(tables), next(limits)
        shared = NativeImplementation().limits(limit)
        for asker, loop in zip(askers, made, strict=True):
            for question in _QUESTIONS * 8:
                asker.send(question)
            loop.publish(table)
            # All loops of a server share one set of rate-limiting counters.
            loop.loop.set_limits(shared)
            loop.executor.leads()
        stage.server.publish(table)
        stage.server.set_limits(limit)
        for _, writer in peers:
            writer.write(framed(*_QUESTIONS * 8))
        peers[0][1].transport.abort()
        peers = [*peers[1:], await stage.connect()]
        stage.server.shed(changes % 2)
        stage.server.executor.answered()
        for reader, _ in peers:
            with suppress(TimeoutError, ConnectionError):
                await asyncio.wait_for(reader.read(4096), 0.01)
        changes += 1
    for asker in askers:
        asker.close()
    return changes
