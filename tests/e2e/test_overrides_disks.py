"""Overrides and the disk: kills in the middle of a write, full and read-only disks."""

import random
import threading
from collections.abc import Mapping
from http.client import HTTPException
from pathlib import Path

import pytest
from support.machines.disks import disk
from support.machines.gvisor import skip_in_gvisor
from support.machines.processes import background
from support.servers.control import Control
from support.servers.serving import RRDNS, configuration, rrdns, serving
from support.waiting import wait_until
from support.wire.asking import Dig

ADDRESSES = {f"node{number}": f"192.0.2.{number}" for number in range(1, 6)}
ALL = set(ADDRESSES.values())
MX1 = "mx1.example.com"
# Enough nodes that writing their overrides takes a noticeable time.
MANY = {f"node{number}": f"192.0.2.{number}" for number in range(1, 201)}
KILLS = 4


@pytest.fixture
def state(tmp_path: Path) -> Path:
    return tmp_path / "state"


def write_configuration(path: Path, port: int, nodes: Mapping[str, str]) -> None:
    directory = path.parent
    text = configuration(listen=[f"127.0.0.1:{port}"], nodes=nodes, directory=directory)
    path.write_text(text.replace("state_directory: null", f"state_directory: {directory}/state"))


@pytest.fixture
def path(tmp_path: Path, port: int) -> Path:
    """A configuration whose state directory is `state`, which the test must create."""
    config_path = tmp_path / "rrdns.yaml"
    write_configuration(config_path, port, ADDRESSES)
    return config_path


def test_a_kill_in_the_middle_of_a_write_loses_nothing_that_was_acknowledged(
    path: Path, state: Path, port: int
) -> None:
    state.mkdir()
    write_configuration(path, port, MANY)
    control = Control(path.parent / "control.sock")
    acknowledged = 0
    killed = threading.Event()

    def write_on() -> None:
        nonlocal acknowledged
        while not killed.is_set():
            try:
                control.put("node*", "down", reason=f"{acknowledged + 1}")
            except OSError, HTTPException, ValueError:
                break
            acknowledged += 1

    for _ in range(KILLS):
        with serving(path) as server:
            assert "event=overrides_unreadable" not in server.output
            overrides = control.overrides()
            reasons = {int(entry["reason"]) for entry in overrides.values()}
            # All saved overrides come from one request: the last acknowledged one, or the one that
            # was in progress at the kill.
            assert len(reasons) <= 1
            assert set(overrides) == (set(MANY) if reasons else set())
            assert reasons <= {acknowledged, acknowledged + 1}
            assert reasons or not acknowledged
            acknowledged = max({acknowledged} | reasons)
            before = acknowledged
            killed.clear()
            writer = threading.Thread(target=write_on)
            writer.start()
            wait_until(lambda: acknowledged > before, 20, "an order", pause_seconds=0.001)  # noqa: B023
            killed.wait(random.uniform(0, 0.05))
            server.kill()
            killed.set()
            writer.join()
    assert acknowledged >= KILLS
    assert {file.name for file in state.iterdir()} <= {
        "accepted.json", "accepted.tmp", "accepted.zip", "health.json", "health.tmp",
        "history.json", "history.tmp", "overrides.json", "overrides.tmp", "serials.json",
        "serials.tmp", "ttls.json", "ttls.tmp",
    }  # fmt: skip


def test_a_full_disk_stops_nothing_and_is_reported(path: Path, state: Path, port: int) -> None:
    dig, control = Dig("127.0.0.1", port), Control(path.parent / "control.sock")
    with disk(state) as small:
        with serving(path) as server:
            assert control.put("node1", "down")["kept"] is True
            small.fill()
            done = rrdns("-c", str(path), "node", "down", "node2")
            assert (done.returncode, done.stdout) == (0, "node2: down until it is cleared\n")
            assert "warning: this will not survive a restart: " in done.stderr
            assert "No space left on device" in done.stderr
            assert dig.addresses(MX1) == ALL - {"192.0.2.1", "192.0.2.2"}
            server.wait_for_output("event=overrides_not_saved")
            overrides = control.overrides()
            assert (overrides["node1"]["kept"], overrides["node2"]["kept"]) == (True, False)
            small.free()
            # Once there is space again, the override is saved without the operator repeating it.
            server.wait_for_output("event=overrides_saved_again")
            assert control.overrides()["node2"]["kept"] is True
            small.fill()
        # The server also starts on a full disk, with the overrides that were saved.
        with serving(path) as server:
            server.wait_for_output("event=state_directory_trouble")
            server.wait_for_output("No space left on device")
            assert dig.addresses(MX1) == ALL - {"192.0.2.1", "192.0.2.2"}


def test_a_read_only_disk_stops_nothing_and_is_reported(path: Path, state: Path, port: int) -> None:
    skip_in_gvisor("read-only remounts")
    dig, control = Dig("127.0.0.1", port), Control(path.parent / "control.sock")
    with disk(state) as small:
        with serving(path) as server:
            assert control.put("node1", "down")["kept"] is True
            small.set_writable(False)
            done = control.put("node2", "down")
            assert done["kept"] is False
            assert done["warnings"][0].endswith("overrides.json: Read-only file system")
            server.wait_for_output("event=overrides_not_saved")
            assert dig.addresses(MX1) == ALL - {"192.0.2.1", "192.0.2.2"}
        assert server.wait() == 0
        with serving(path) as server:
            server.wait_for_output("event=state_directory_trouble")
            server.wait_for_output("Read-only file system")
            # On a read-only disk, saved overrides apply. Those reported as not saved are gone.
            assert dig.addresses(MX1) == ALL - {"192.0.2.1"}
            assert control.put("node3", "down")["kept"] is False
            small.set_writable(True)
            server.wait_for_output("event=overrides_saved_again")
        with background([*RRDNS, "-c", str(path), "serve"], path.with_suffix(".log")) as again:
            again.wait_for_output("ready listen=")
            assert dig.addresses(MX1) == ALL - {"192.0.2.1", "192.0.2.3"}


def test_without_a_state_directory_the_verb_says_so(path: Path, state: Path) -> None:
    path.write_text(path.read_text().replace(f"state_directory: {state}", "state_directory: null"))
    with serving(path) as server:
        done = rrdns("-c", str(path), "node", "down", "node1")
        assert done.returncode == 0
        assert done.stderr == (
            "warning: this will not survive a restart: server.state_directory is not in use\n"
        )
        server.wait_for_output("event=override_not_kept")
