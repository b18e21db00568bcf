"""Reloads under load, cold starts, and shutdown on SIGTERM."""

import os
import signal
import socket
from pathlib import Path

from support.machines.ports import free_port
from support.machines.processes import background
from support.servers.control import Control
from support.servers.serving import RRDNS, fetch, rrdns, serving
from support.waiting import wait_until
from support.wire.asking import Dig
from support.wire.load import ask_in_turn, lossless_load
from support.wire.queries import make_query
from support.worlds.tables import rcode

from rrdns.model.rrtypes import ANY, NOERROR

ADDRESSES = {"192.0.2.11", "192.0.2.21"}
MX1 = make_query("mx1.example.com.", "A")


def test_reloads_lose_no_query(path: Path, port: int) -> None:
    good = path.read_text()
    dig = Dig("127.0.0.1", port)
    queries = [MX1, make_query("mx2.example.com.", "A"), make_query("customer.test.", "MX")]
    with serving(path) as server, lossless_load(port, queries, minimum=10_000):
        path.write_text(good.replace("192.0.2.21", "192.0.2.22"))
        server.send(signal.SIGHUP)
        changed = {"192.0.2.11", "192.0.2.22"}
        wait_until(lambda: dig.addresses("mx1.example.com") == changed, 60, "the good file counts")

        errors = server.output.count(f"{path}:")
        path.write_text(good.replace("role: primary", "role: nothing"))
        server.send(signal.SIGHUP)
        wait_until(lambda: server.output.count(f"{path}:") > errors, 60, "the bad file's error")
        assert dig.addresses("mx1.example.com") == changed

        path.write_text(good)
        server.send(signal.SIGHUP)
        wait_until(lambda: dig.addresses("mx1.example.com") == ADDRESSES, 60, "the mended file")


def test_the_reload_command_reports_the_result(path: Path, port: int) -> None:
    good = path.read_text()
    with serving(path):
        path.write_text(good.replace("server2:", "server9:"))
        done = rrdns("-c", str(path), "reload")
        assert (done.returncode, done.stderr) == (0, ""), done
        path.write_text(good + "nonsense: 1\n")
        # `rrdns reload` reads the configuration to find the control socket, so give it a valid
        # copy.
        other = path.with_name("other.yaml")
        other.write_text(good)
        refused = rrdns("-c", str(other), "reload")
        assert refused.returncode == 1
        assert f"{path}:{len(good.splitlines()) + 1}:1" in refused.stdout + refused.stderr
        assert Dig("127.0.0.1", port).addresses("mx1.example.com") == ADDRESSES


def test_answers_go_on_during_a_reload_of_100000_domains(
    path: Path, port: int, tmp_path: Path
) -> None:
    domains = tmp_path / "domains.txt"
    names = "".join(f"customer{number}.test\n" for number in range(100_000))
    domains.write_text(names)
    path.write_text(path.read_text().replace("names: [customer.test]", "file: domains.txt"))
    queries = [MX1, make_query("customer7.test.", "MX"), make_query("customer99999.test.", "NS")]
    dig = Dig("127.0.0.1", port)
    with serving(path) as server, lossless_load(port, queries, minimum=3000):
        domains.unlink()
        os.mkfifo(domains)
        server.send(signal.SIGHUP)
        # The reload cannot end before the pipe is closed.
        with domains.open("w") as pipe:
            pipe.write(names)
            pipe.flush()
            # ANY has no precompiled answer, so it needs the Python responder.
            for query in (*queries, make_query("mx1.example.com.", ANY)):
                assert {rcode(reply) for reply in ask_in_turn(port, query, 250)} == {NOERROR}
            assert dig("www.customer99999.test", "A").status == "NXDOMAIN"
            assert dig("another.test", "MX").status == "REFUSED"
            # Overrides are published by the main thread, as are the results of health checks.
            assert Control(tmp_path / "control.sock").put("server1", "down")["changed"]
            assert dig.addresses("mx1.example.com") == {"192.0.2.21"}
            pipe.write("another.test\n")
        wait_until(lambda: dig.addresses("another.test", "MX"), 60, "the new domain is answered")


def test_a_cold_start_serves_the_good_lines_of_a_domain_file(
    path: Path, port: int, tmp_path: Path
) -> None:
    (tmp_path / "domains.txt").write_text("good.test\nbad domain.test\nlast.test\n")
    http = free_port()
    text = path.read_text().replace("names: [customer.test]", "file: domains.txt")
    path.write_text(text.replace("http: null", f'http: "127.0.0.1:{http}"'))
    dig = Dig("127.0.0.1", port)
    with serving(path) as server:
        server.wait_for_output(f"{tmp_path}/domains.txt:2:")
        assert len(dig("good.test", "MX").values) == len(dig("last.test", "MX").values) == 2
        metrics = f"http://127.0.0.1:{http}/metrics"
        assert "\nrrdns_config_last_reload_successful 0.0\n" in fetch(metrics)
        refused = rrdns("-c", str(path), "reload")
        assert refused.returncode == 1
        assert f"{tmp_path}/domains.txt:2:" in refused.stdout + refused.stderr
        (tmp_path / "domains.txt").write_text("good.test\nlast.test\n")
        assert rrdns("-c", str(path), "reload").returncode == 0
        assert "\nrrdns_config_last_reload_successful 1.0\n" in fetch(metrics)


def test_sigterm_answers_pending_queries_and_exits_0(path: Path, port: int) -> None:
    head = bytes.fromhex("0000 0001 0000 0000 0000")
    question = b"\x03mx1\x07example\x03com\0" + bytes.fromhex("0001 0001")
    with (
        background([*RRDNS, "-c", str(path), "serve"], path.with_suffix(".log")) as server,
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asker,
    ):
        server.wait_for_output("ready listen=")
        asker.settimeout(60)
        asker.connect(("127.0.0.1", port))
        # While the server is stopped with SIGSTOP, both the queries and the SIGTERM stay pending.
        server.send(signal.SIGSTOP)
        for number in range(50):
            asker.send(bytes([1, number]) + head + question)
        server.send(signal.SIGTERM)
        server.send(signal.SIGCONT)
        assert {asker.recv(512)[1] for _ in range(50)} == set(range(50))
        assert server.wait() == 0
        assert "Traceback" not in server.output
    assert not (path.parent / "control.sock").exists()
