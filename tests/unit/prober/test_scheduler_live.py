"""Tests the scheduler with real probes in real time."""

import asyncio
from contextlib import suppress

from support.stages.scheduler import health_labels
from support.waiting import until
from support.wire.accepting import accepting, stop_listening

from rrdns.model.targets import Check, ProbeSettings, Target, TargetKey, Verdict
from rrdns.prober.probe import probe
from rrdns.prober.scheduler import Scheduler


async def test_real_probes_of_a_peer_that_dies_and_returns() -> None:
    async def greet(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        # When the scheduler is closed, a running probe may reset its connection.
        with suppress(ConnectionResetError):
            for line in (b"220 mx\r\n", b"250 mx\r\n", b"221 bye\r\n"):
                writer.write(line)
                await reader.readline()

    scheduler = Scheduler(concurrency=10, on_change=lambda _key, _state: None, prober=probe)
    server = await asyncio.start_server(accepting(greet), "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    settings = ProbeSettings(
        port=port, interval_seconds=0.1, fast_interval_seconds=0.02, banner_timeout_seconds=30
    )
    peer = Target("127.0.0.1", settings)
    key = TargetKey("127.0.0.1", port, Check.EHLO)
    scheduler.set_targets([peer])
    try:
        await until(lambda: scheduler.states[key].verdict is Verdict.UP)
        assert health_labels(scheduler) == {key: "up"}
        await stop_listening(server)
        await until(lambda: health_labels(scheduler)[key] == "down")
        server = await asyncio.start_server(accepting(greet), "127.0.0.1", port)
        await until(lambda: health_labels(scheduler)[key] == "up")
    finally:
        await scheduler.close()
        await stop_listening(server)
