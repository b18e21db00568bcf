"""Well-behaved and faulty SMTP servers on loopback, and a helper to health-check them."""

import asyncio
import queue
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from dataclasses import replace

from rrdns.model.targets import ProbeResult, ProbeSettings, Reason, Target
from rrdns.prober.probe import TranscriptLine, probe
from support.waiting import DEADLINE_SECONDS, join
from support.wire.accepting import accepting

PATIENT = ProbeSettings(
    connect_timeout_seconds=30, banner_timeout_seconds=30, command_timeout_seconds=30
)

Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


@asynccontextmanager
async def peer(handler: Handler, address: str = "127.0.0.1") -> AsyncIterator[int]:
    """Serve `handler` on a free port, ignoring its errors, since clients may disconnect."""

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            await handler(reader, writer)
            await writer.drain()
        except OSError, asyncio.IncompleteReadError:
            pass
        finally:
            writer.transport.abort()
            done.set()

    done = asyncio.Event()
    server = await asyncio.start_server(accepting(serve), address, 0)
    async with server:
        yield server.sockets[0].getsockname()[1]
        async with asyncio.timeout(DEADLINE_SECONDS):
            await done.wait()


def script(*turns: bytes, pause: float = 0.0, piece: int = 65536) -> Handler:
    """Return a handler that sends `turns` in chunks, reading a command between them."""

    async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        for number, turn in enumerate(turns):
            if number:
                await reader.readuntil(b"\r\n")
            for start in range(0, len(turn), piece):
                writer.write(turn[start : start + piece])
                await writer.drain()
                await asyncio.sleep(pause)
        if turns[-1].startswith(b"221"):
            assert await reader.read() == b""

    return handler


async def silent(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Send nothing until the client disconnects."""
    await reader.read()


def target(port: int, settings: ProbeSettings = PATIENT, address: str = "127.0.0.1") -> Target:
    return Target(address, replace(settings, port=port))


async def probe_peer(
    handler: Handler,
    settings: ProbeSettings = PATIENT,
    address: str = "127.0.0.1",
    helo: str | None = "probe.test",
) -> tuple[ProbeResult, list[TranscriptLine]]:
    """Probe a peer that serves `handler`."""
    transcript: list[TranscriptLine] = []
    async with peer(handler, address) as port:
        result = await probe(target(port, settings, address), helo=helo, transcript=transcript)
    return result, transcript


def outcome(result: ProbeResult) -> tuple[Reason, str | None, int | None, str | None]:
    return result.reason, result.phase, result.code, result.text


GOOD = (b"220-mx\r\n220 ready\r\n", b"250-mx hello\r\n250 SIZE\r\n", b"221 bye\r\n")


@contextmanager
def peer_in_a_thread(handler: Handler, address: str = "127.0.0.1") -> Iterator[int]:
    """Serve `handler` in a thread, for a client with its own event loop; it must connect."""
    ports: queue.Queue[int] = queue.Queue()

    async def serve() -> None:
        async with peer(handler, address) as port:
            ports.put(port)

    thread = threading.Thread(target=lambda: asyncio.run(serve()), daemon=True)
    thread.start()
    try:
        yield ports.get(timeout=DEADLINE_SECONDS)
    finally:
        join(thread)
