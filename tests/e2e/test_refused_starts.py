"""A failed start prints one clear line, or falls back to the last accepted configuration."""

import json
import os
import socket
import subprocess
from pathlib import Path

import pytest
from support.machines.ports import free_port
from support.servers.forking import prelude
from support.servers.serving import complaints, fetch, rrdns, serving
from support.waiting import wait_until
from support.wire.asking import Dig

ADDRESSES = {"192.0.2.11", "192.0.2.21"}
# capset(2) with version 3 of its header, and empty sets.
DROP_CAPABILITIES = """\
from ctypes import CDLL, c_uint32
assert CDLL(None).capset((c_uint32 * 2)(0x20080522, 0), (c_uint32 * 6)()) == 0
"""
# systemd names the journal's stream by its device and inode.
JOURNAL = 'os.environ["JOURNAL_STREAM"] = "%d:%d" % (os.fstat({0}).st_dev, os.fstat({0}).st_ino)'


@pytest.mark.parametrize("kind", [socket.SOCK_DGRAM, socket.SOCK_STREAM], ids=["udp", "tcp"])
def test_a_busy_port_is_one_clear_line(path: Path, port: int, kind: socket.SocketKind) -> None:
    with socket.socket(socket.AF_INET, kind) as taken:
        taken.bind(("127.0.0.1", port))
        if kind == socket.SOCK_STREAM:
            taken.listen()
        _refuses(rrdns("-c", str(path), "serve"), f"127.0.0.1:{port}")


def test_a_second_server_on_the_same_port_is_one_clear_line(path: Path, port: int) -> None:
    with serving(path):
        other = path.with_name("other.yaml")
        other.write_text(path.read_text().replace("control.sock", "other.sock"))
        _refuses(rrdns("-c", str(other), "serve"), f"127.0.0.1:{port}")
        assert Dig("127.0.0.1", port).addresses("mx1.example.com") == ADDRESSES


def test_a_missing_file_is_one_clear_line(tmp_path: Path) -> None:
    missing = tmp_path / "nothere.yaml"
    _refuses(rrdns("-c", str(missing), "serve"), str(missing))
    checked = rrdns("-c", str(missing), "check-config")
    _refuses(checked, str(missing))
    assert checked.returncode == 2


def test_an_unreadable_file_is_one_clear_line(path: Path) -> None:
    path.chmod(0)
    prefix: list[str] = []
    if os.geteuid() == 0:
        # Root can read any file, so drop its capabilities and give the file to another user.
        os.chown(path, 65534, 65534)
        prefix = prelude(DROP_CAPABILITIES)
    _refuses(rrdns("-c", str(path), "serve", prefix=prefix), str(path))
    checked = rrdns("-c", str(path), "check-config", prefix=prefix)
    _refuses(checked, str(path))
    assert checked.returncode == 2


def test_a_missing_domain_file_is_one_clear_line(path: Path) -> None:
    path.write_text(path.read_text().replace("names: [customer.test]", "file: nothere/domains.txt"))
    _refuses(rrdns("-c", str(path), "serve"), str(path.parent / "nothere/domains.txt"))


@pytest.mark.parametrize(("descriptor", "priority"), [(2, "<3>"), (1, "")])
def test_each_error_has_a_priority_only_if_stderr_is_the_journal(path, descriptor, priority):
    path.write_text(f"{path.read_text()}colour: red\nshape: round\n")
    done = rrdns("-c", str(path), "serve", prefix=prelude(JOURNAL.format(descriptor)))
    assert done.returncode == 1
    assert [line.partition(":")[0] for line in complaints(done)] == [f"{priority}{path}"] * 2


def test_json_has_no_journal_priority(path):
    words = ("-c", str(path), "status", "--json")
    plain, journaled = rrdns(*words), rrdns(*words, prefix=prelude(JOURNAL.format(2)))
    assert json.loads(plain.stdout)["error"]
    assert (journaled.returncode, journaled.stdout) == (plain.returncode, plain.stdout)


def test_a_broken_configuration_is_no_outage(path: Path, port: int) -> None:
    """The last accepted configuration and its files are served until a reload succeeds."""
    http = free_port()
    domains = path.parent / "domains.txt"
    domains.write_text("shop.test\n")
    text = path.read_text().replace("state_directory: null", "state_directory: state")
    text = text.replace("names: [customer.test]", "file: domains.txt")
    good = text.replace("http: null", f'http: "127.0.0.1:{http}"')
    path.write_text(good)
    (path.parent / "state").mkdir()
    dig = Dig("127.0.0.1", port)
    with serving(path):
        wait_until((path.parent / "state/accepted.zip").exists, 60, "the configuration is kept")
    path.write_text(good.replace("nodes:", "nodse:"))
    domains.unlink()
    done = rrdns("-c", str(path), "serve", "--strict")
    assert (done.returncode, "did you mean nodes?" in done.stderr) == (1, True)
    with serving(path) as server:
        assert dig.addresses("mx1.example.com") == ADDRESSES
        assert dig.addresses("shop.test", "MX")
        server.wait_for_output("event=config_stale")
        metrics = f"http://127.0.0.1:{http}/metrics"
        assert "\nrrdns_config_stale 1.0\n" in fetch(metrics)
        assert "running on an old configuration" in rrdns("-c", str(path), "status").stdout
        path.write_text(good.replace("server2", "other"))
        domains.write_text("shop.test\n")
        assert rrdns("-c", str(path), "reload").returncode == 0
        assert "\nrrdns_config_stale 0.0\n" in fetch(metrics)


def test_a_start_without_its_zone_files_keeps_the_customers(path: Path, port: int) -> None:
    """Zones survive an unmounted disk or a failed export; only --accept removes them."""
    zones = path.parent / "zones"
    zones.mkdir()
    (zones / "shop.test.zone").write_text(
        "@ 60 IN SOA ns.test. root.test. 7 7200 900 1209600 300\n"
        "@ 60 NS ns.test.\nwww 60 A 192.0.2.80\n"
    )
    text = path.read_text().replace("state_directory: null", "state_directory: state")
    path.write_text(text.replace("names: [customer.test]", 'zone_files: "zones/*.zone"'))
    (path.parent / "state").mkdir()
    dig = Dig("127.0.0.1", port)
    with serving(path):
        wait_until((path.parent / "state/accepted.json").exists, 60, "the configuration is kept")
    (zones / "shop.test.zone").unlink()
    warned = rrdns("-c", str(path), "check-config")
    assert (warned.returncode, "all hosted zones are gone" in warned.stderr) == (0, True)
    with serving(path) as server:
        assert dig.addresses("www.shop.test") == {"192.0.2.80"}
        server.wait_for_output("event=config_stale")
        assert "all hosted zones are gone" in rrdns("-c", str(path), "status").stdout
        assert rrdns("-c", str(path), "reload").returncode == 1
        assert rrdns("-c", str(path), "reload", "--accept").returncode == 0
        assert dig.addresses("www.shop.test") == set()


def test_a_configuration_cut_off_inside_records_is_refused(path: Path, port: int) -> None:
    """The cut leaves valid YAML, and nothing else is missing, so only `records` can show it."""
    text = path.read_text().replace("state_directory: null", "state_directory: .")
    cut = text.partition("profiles:")[0]
    path.write_text(f'{cut}      "@": {{type: MX, value: 10 mx1.example.com.}}\n')
    loss = "`records` of the zone example.com has lost the MX records of the apex"
    dig = Dig("127.0.0.1", port)

    def outcome(*words: str) -> tuple[int, bool]:
        done = rrdns("-c", str(path), *words)
        return done.returncode, loss in done.stdout + done.stderr

    with serving(path):
        wait_until((path.parent / "accepted.json").exists, 60, "the configuration is kept")
        path.write_text(cut)
        assert outcome("reload") == (1, True)
    assert outcome("check-config") == (0, True)
    assert outcome("check-config", "--strict") == (1, True)
    with serving(path):
        assert dig.addresses("example.com", "MX") == {"10 mx1.example.com."}
        assert outcome("status", "--check") == (2, True)
        assert outcome("reload", "--accept")[0] == 0
        assert dig.addresses("example.com", "MX") == set()


def _refuses(done: subprocess.CompletedProcess[str], about: str) -> None:
    """Assert that the program failed with one line that names the cause."""
    lines = complaints(done)
    assert done.returncode != 0
    assert "Traceback" not in done.stderr
    assert len([line for line in lines if about in line]) == 1, done.stderr
    assert len(lines) == 1, done.stderr
