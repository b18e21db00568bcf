import asyncio
import os
import signal
import socket

import pytest
from support.machines.ports import free_port
from support.smtp.fake_servers import silent
from support.stages.service import GREETS, REFUSES, Stage
from support.waiting import until
from support.wire.queries import make_query
from support.worlds.tables import rcode

from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import StartError
from rrdns.model.index import targets_of
from rrdns.server.extensions import available
from rrdns.server.implementations import cores
from rrdns.server.udp import UdpLoop
from rrdns.service import answers
from rrdns.service.service import serve

# --- starting and stopping the server -----------------------------------------------------------


async def test_answers_after_the_first_round_and_stops_clean(stage: Stage) -> None:
    await stage.peers.add("127.0.4.1")
    await stage.peers.add("127.0.4.2", REFUSES)
    stage.write("127.0.4.1", "127.0.4.2")
    async with stage.running(listen=(Endpoint("127.0.0.1", free_port()),)) as service:
        workers = cores() if available() == "native" else 1
        # Even the first answer excludes the node that is down.
        assert await stage.addresses() == {"127.0.4.1"}
        assert stage.line == (
            f"ready listen=127.0.0.1:{stage.port} http=off control={stage.path.parent}"
            f"/control.sock executor={available()} udp_workers={workers}"
        )
        view = service.view()
        assert view.ready
        assert view.healthy
        assert view.generation >= 1
        assert view.snapshot.zones is view.config.zones
        assert set(view.states) == {target.key for target in targets_of(view.config)}
        asked = {key: count for key, count in view.traffic.requests.items() if count}
        assert asked == {("udp", "ipv4", "A"): 6}
        assert sum(view.traffic.leads.values()) == 6
        assert view.reload.last_successful
        assert view.executor == available()
        assert view.publish_seconds > 0
        assert stage.notifier.states == ["READY=1"]
    assert stage.notifier.states == ["READY=1", "STOPPING=1"]
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as again:
        again.bind(("127.0.0.1", stage.port))


async def test_tcp_and_udp_and_http_are_served(stage: Stage) -> None:
    stage.write("127.0.4.1", check="none")
    async with stage.running(http=Endpoint("127.0.0.1", 0)):
        assert "http=127.0.0.1:" in stage.line
        reader, writer = await asyncio.open_connection("127.0.0.1", stage.port)
        packet = make_query("customer.test.", "MX")
        writer.write(len(packet).to_bytes(2, "big") + packet)
        reply = await reader.readexactly(int.from_bytes(await reader.readexactly(2), "big"))
        assert rcode(reply) == 0
        assert stage.service.view().traffic.tcp_connections == 1
        writer.close()
        await writer.wait_closed()
        http = int(stage.line.partition("http=127.0.0.1:")[2].split()[0])
        reader, writer = await asyncio.open_connection("127.0.0.1", http)
        writer.write(b"GET /readyz HTTP/1.0\r\n\r\n")
        assert b" 200 " in await reader.readline()
        writer.close()
        await writer.wait_closed()


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
async def test_a_signal_ends_serve(stage: Stage, number: signal.Signals) -> None:
    stage.write("127.0.4.1", check="none")
    lines: list[str] = []

    def announce(line: str) -> None:
        lines.append(line)
        os.kill(os.getpid(), number)

    await serve(stage.loaded(), announce=announce)
    await serve(stage.loaded(), notify=False, announce=announce)
    assert len(lines) == 2


async def test_a_stop_during_the_first_round_does_not_wait_for_it(stage, monkeypatch):
    async def stop_the_server(reader, writer):
        os.kill(os.getpid(), signal.SIGTERM)
        await silent(reader, writer)

    monkeypatch.setattr("rrdns.service.checks._FIRST_ROUND_SECONDS", 3600)
    await stage.peers.add("127.0.4.1", stop_the_server)
    stage.write("127.0.4.1", timeout="10m")
    async with asyncio.timeout(60):
        await serve(stage.loaded(), notify=False)


async def test_a_busy_port_is_reported_and_leaves_no_control_socket(stage: Stage) -> None:
    stage.write("127.0.4.1", check="none")
    with socket.create_server(("127.0.0.1", free_port())) as owner:
        port = owner.getsockname()[1]
        with pytest.raises(StartError, match=f"cannot listen on 127.0.0.1:{port}"):
            await serve(stage.loaded(listen=(Endpoint("127.0.0.1", port),)), notify=False)
    assert not (stage.path.parent / "control.sock").exists()


# --- answers that follow the health checks ------------------------------------------------------


async def test_a_node_leaves_the_answers_and_returns(stage: Stage) -> None:
    for address in ("127.0.4.1", "127.0.4.2"):
        await stage.peers.add(address)
    stage.write("127.0.4.1", "127.0.4.2")
    async with stage.running() as service:
        generation = service.view().generation
        assert await stage.addresses() == {"127.0.4.1", "127.0.4.2"}
        stage.peers.handlers["127.0.4.2"] = REFUSES

        async def one_is_left() -> bool:
            return await stage.addresses() == {"127.0.4.1"}

        await until(one_is_left, "server2 to leave")
        stage.peers.handlers["127.0.4.2"] = GREETS

        async def both_are_there() -> bool:
            return await stage.addresses() == {"127.0.4.1", "127.0.4.2"}

        await until(both_are_there, "server2 to return")
        assert service.view().generation >= generation + 2
        assert service.view().probe_failures


async def test_a_loop_that_stalls_is_seen(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(answers, "_CHECK_SECONDS", 0.01)

    stage.write("127.0.4.1", check="none")
    turn = UdpLoop._turn
    stalled = True

    def stalling(loop: UdpLoop, flags: int) -> bool:
        outcome = turn(loop, flags)
        loop.progress -= int(stalled)
        return outcome

    monkeypatch.setattr(UdpLoop, "_turn", stalling)
    async with stage.running(executor="python") as service:
        await until(lambda: not service.view().healthy, "the stall")
        assert "WATCHDOG=1" not in stage.notifier.states
        monkeypatch.setattr(answers, "_CHECK_SECONDS", 2.0)
        stalled = False
        await until(lambda: service.view().healthy, "progress")
        assert "WATCHDOG=1" in stage.notifier.states
    assert "makes no progress" in caplog.text


# --- state that survives a restart --------------------------------------------------------------


async def test_verdicts_survive_a_restart(stage: Stage) -> None:
    directory = str(stage.path.parent)
    await stage.peers.add("127.0.4.1")
    await stage.peers.add("127.0.4.2", REFUSES)
    stage.write("127.0.4.1", "127.0.4.2")
    async with stage.running(state_directory=directory):
        await until((stage.path.parent / "health.json").exists, "the first save")
    # Both nodes now hang instead of replying. The restored state still keeps the dead node out of
    # the first answers.
    stage.peers.handlers = dict.fromkeys(stage.peers.handlers, silent)
    async with stage.running(state_directory=directory):
        assert await stage.addresses() == {"127.0.4.1"}


async def test_the_default_state_directory_is_reported_until_it_exists(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    stage.write("127.0.4.1", check="none")
    stage.path.write_text(stage.path.read_text() + "  - {api: true}\n")
    directory = stage.path.parent / "missing"
    monkeypatch.setattr("rrdns.store.state_directory.DEFAULT_STATE_DIRECTORY", str(directory))
    monkeypatch.setattr("rrdns.service.privileges.create_as_root", lambda *_: None)
    async with stage.running(state_directory=str(directory)) as service:
        added = await service.domains.add(["new.test"], None)
        assert "will not survive a restart" in added.warnings[0]
        assert [each[:2] for each in service.state_files()] == [(".", "unwritable")]
        directory.mkdir()
        await until(lambda: not service.state_files(), "the use of the directory")
    assert "event=nothing_kept" in caplog.text
    async with stage.running(state_directory=str(directory)):
        assert rcode(await stage.ask("new.test.", "MX")) == 0
