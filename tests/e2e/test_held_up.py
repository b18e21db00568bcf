"""A blocked log, disk or main thread delays neither DNS answers, failover nor shutdown."""

import os
import signal
import socket
import subprocess
from pathlib import Path
from urllib.error import HTTPError

import pytest
from support.machines.ports import free_port
from support.machines.processes import background
from support.machines.programs import require_compiler
from support.servers.control import Control
from support.servers.forking import prelude, with_constants
from support.servers.serving import RRDNS, configuration, fetch, nodes_at, rrdns, serving
from support.waiting import wait_until
from support.wire.asking import Dig

from rrdns.config.files import reading

NODES = {"server1": "127.0.35.1", "server2": "127.0.35.2"}
# Only the node that is made to hang has a short timeout, and a late greeting does not keep it out.
HEALTH = "interval: 100ms, fast_interval: 50ms, banner_timeout: 1m, damping: false"
CHECKED = NODES | {"server2": "127.0.35.2, health: {banner_timeout: 500ms}"}
# Sends the log to a full pipe. Its read end stays open, so writes block but never fail.
UNREAD_LOG = """\
import contextlib
reader, writer = os.pipe()
os.set_blocking(writer, False)
with contextlib.suppress(BlockingIOError):
    while True:
        os.write(writer, bytes(4096))
os.set_blocking(writer, True)
os.dup2(writer, 2)
sys.stderr = open(2, "w", buffering=1, closefd=False)
"""
# A preloaded C library that blocks disk writes while the file HANG exists, and blocks the main
# thread while HANG.PID exists.
SHIM = """
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

int fsync(int descriptor) {
    while (access(getenv("HANG"), F_OK) == 0)
        usleep(10000);
    return fdatasync(descriptor);
}

int epoll_wait(int epoll, struct epoll_event *events, int count, int timeout) {
    char path[4096];
    snprintf(path, sizeof path, "%s.%d", getenv("HANG"), gettid());
    while (gettid() == getpid() && access(path, F_OK) == 0)
        usleep(10000);
    return epoll_pwait(epoll, events, count, timeout, NULL);
}
"""


def test_an_unread_log_pipe(tmp_path: Path, port: int) -> None:
    """When the log pipe is full, health checks, answers, commands and shutdown still work."""
    smtp = free_port("127.0.35.1")
    path = tmp_path / "rrdns.yaml"
    path.write_text(
        configuration(
            listen=[f"127.0.0.1:{port}"],
            nodes=CHECKED,
            directory=tmp_path,
            health=f"port: {smtp}, {HEALTH}",
            server="  log: {level: debug}\n",
        )
    )
    places = {name: [f"{address}:{smtp}"] for name, address in NODES.items()}
    command = [*prelude(UNREAD_LOG), *RRDNS, "-c", str(path), "serve"]
    with nodes_at(places, tmp_path) as nodes, background(command, tmp_path / "output") as server:
        dig, control = Dig("127.0.0.1", port), Control(tmp_path / "control.sock")
        wait_until(control.is_ready, 60, "the server is ready")
        nodes["server2"].send(signal.SIGSTOP)
        wait_until(lambda: dig.addresses("mx1.example.com") == {"127.0.35.1"}, 30, "a verdict")
        assert set(dig("+tcp", "mx1.example.com").values) == {"127.0.35.1"}
        assert control.put("server2", "up")["changed"]
        # The pipe is never read, so a shutdown that waits for the log does not end.
        server.send(signal.SIGTERM)
        assert server.wait(30) == 0


def test_a_state_directory_that_hangs_and_a_main_thread(
    tmp_path: Path, port: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    smtp, http = free_port("127.0.35.1"), free_port()
    path, state, hang = tmp_path / "rrdns.yaml", tmp_path / "state", tmp_path / "hang"
    state.mkdir()
    text = configuration(
        listen=[f"127.0.0.1:{port}"],
        nodes=CHECKED,
        directory=tmp_path,
        http=f'"127.0.0.1:{http}"',
        health=f"port: {smtp}, {HEALTH}",
    )
    path.write_text(text.replace("state_directory: null", f"state_directory: {state}"))
    (tmp_path / "shim.c").write_text(SHIM)
    shim = tmp_path / "shim.so"
    subprocess.run(
        [require_compiler(), "-shared", "-fPIC", "-o", str(shim), str(tmp_path / "shim.c")],
        check=True,
    )
    control, dig = Control(tmp_path / "control.sock"), Dig("127.0.0.1", port)
    places = {name: [f"{address}:{smtp}"] for name, address in NODES.items()}
    environment = {"LD_PRELOAD": str(shim), "HANG": str(hang)}
    with nodes_at(places, tmp_path) as nodes, serving(path, env=environment) as server:
        wait_until(lambda: dig.addresses("mx1.example.com") == set(NODES.values()), 60, "both")
        hang.touch()
        # The override applies at once, with a warning that it will not survive a restart.
        done = control.put("server1", "down")
        assert not done["kept"]
        assert "was not written within" in done["warnings"][0]
        assert dig.addresses("mx1.example.com") == {"127.0.35.2"}
        control.put("server1", "auto")
        nodes["server2"].send(signal.SIGSTOP)
        wait_until(lambda: dig.addresses("mx1.example.com") == {"127.0.35.1"}, 30, "a verdict")
        assert control.request("POST", "/api/v1/reload")[0] == 200
        # Nodes are removed and restored even while the main thread hangs.
        stuck = tmp_path / f"hang.{server.pid}"
        stuck.touch()
        nodes["server2"].send(signal.SIGCONT)
        wait_until(
            lambda: dig.addresses("mx1.example.com") == set(NODES.values()), 30, "the node is back"
        )
        nodes["server2"].send(signal.SIGSTOP)
        wait_until(lambda: dig.addresses("mx1.example.com") == {"127.0.35.1"}, 30, "a verdict")
        with pytest.raises(HTTPError, match="503"):
            fetch(f"http://127.0.0.1:{http}/healthz")
        server.wait_for_output("event=late")
        stuck.unlink()
        wait_until(lambda: len(control.status()["nodes"]) == 2, 30, "the main thread")
        assert dig.addresses("mx1.example.com") == {"127.0.35.1"}
        stuck.touch()
        server.send(signal.SIGTERM)
        assert server.wait(30) == 0
        assert "event=stop_forced" in server.output


@pytest.mark.parametrize(
    "prefix",
    [
        prelude("os.dup2(os.open('/dev/full', os.O_WRONLY), 2)"),
        ["sh", "-c", 'exec "$@" 2>&-', "sh"],
    ],
    ids=["full-disk", "closed"],
)
def test_a_log_that_cannot_be_written(path: Path, port: int, prefix: list[str]) -> None:
    command = [*prefix, *RRDNS, "-c", str(path), "serve"]
    with background(command, path.with_suffix(".log")) as server:
        control = Control(path.parent / "control.sock")
        wait_until(control.is_ready, 60, "the server is ready")
        assert Dig("127.0.0.1", port).addresses("mx1.example.com") == {"192.0.2.11", "192.0.2.21"}
        server.send(signal.SIGTERM)
        assert server.wait(30) == 0


def test_a_file_that_hangs_costs_one_reload(path: Path, port: int) -> None:
    domains = path.parent / "domains.txt"
    domains.write_text("shop.test\n")
    path.write_text(path.read_text().replace("names: [customer.test]", "file: domains.txt"))
    control, dig = Control(path.parent / "control.sock"), Dig("127.0.0.1", port)
    impatient = with_constants({"rrdns.config.files.reading._SECONDS": reading._SECONDS})
    with serving(path, prefix=impatient) as server:
        domains.unlink()
        os.mkfifo(domains)
        status, reply = control.request("POST", "/api/v1/reload")
        assert status == 422
        assert f"cannot read {domains}: reading timed out after 2 s" in reply["errors"][0]
        checked = rrdns("-c", str(path), "check-config", prefix=impatient)
        assert (checked.returncode, "reading timed out" in checked.stderr) == (1, True)
        domains.rename(path.parent / "pipe")
        domains.write_text("shop.test\nother.test\n")
        assert control.request("POST", "/api/v1/reload")[0] == 200
        assert len(dig("other.test", "MX").values) == 2
        server.send(signal.SIGTERM)
        assert server.wait(30) == 0


def test_sighup_waits_for_a_server_that_loads(path: Path) -> None:
    domains = path.parent / "domains.txt"
    os.mkfifo(domains)
    path.write_text(path.read_text().replace("names: [customer.test]", "file: domains.txt"))
    with background([*RRDNS, "-c", str(path), "serve"], path.with_suffix(".log")) as server:
        # The domain file is a FIFO, so once our open() returns, the server is loading its
        # configuration.
        with domains.open("w") as pipe:
            server.send(signal.SIGHUP)
            pipe.write("customer.test\n")
            domains.unlink()
            domains.write_text("customer.test\n")
        log = server.wait_for_output("event=reloaded")
        assert "event=ready" in log.partition("event=reloaded")[0]
        server.send(signal.SIGTERM)
        assert server.wait(30) == 0


def test_dns_is_served_without_http_and_control_until_they_can_be_had(
    path: Path, port: int
) -> None:
    http, missing = free_port(), path.parent / "missing"
    # Root would create the directory, so put a file in its place.
    missing.touch()
    text = path.read_text().replace("http: null", f'http: "127.0.0.1:{http}"')
    path.write_text(text.replace(f"control: {path.parent}", f"control: {missing}"))
    hasty = with_constants({"rrdns.service.web._RETRY_SECONDS": 0.1})
    with socket.create_server(("127.0.0.1", http)) as taken, serving(path, prefix=hasty) as server:
        assert Dig("127.0.0.1", port).addresses("mx1.example.com")
        server.wait_for_output("event=not_listening what=http: cannot serve HTTP on")
        server.wait_for_output("event=not_listening what=control: cannot create the control socket")
        taken.close()
        missing.unlink()
        missing.mkdir()
        wait_until(lambda: server.output.count("event=listening") == 2, 30, "both are served")
        assert fetch(f"http://127.0.0.1:{http}/healthz") == "ok\n"
        assert Control(missing / "control.sock").status()["ready"]
