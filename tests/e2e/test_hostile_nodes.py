"""A malicious node can neither waste the server's CPU nor delay the checks of other nodes."""

import signal
import sys
from pathlib import Path

from support.machines.ports import free_port
from support.machines.processes import background
from support.servers.control import Control
from support.servers.serving import configuration, nodes_at, rrdns, serving
from support.smtp import hostile
from support.waiting import wait_until
from support.wire.asking import Dig

NODES = {"server1": "127.0.39.1", "server2": "127.0.39.2", "hostile": "127.0.39.3"}


def test_an_expensive_handshake_is_refused(tmp_path: Path, port: int) -> None:
    smtp = free_port("127.0.39.1")
    path = tmp_path / "rrdns.yaml"
    text = configuration(
        listen=[f"127.0.0.1:{port}"],
        nodes=NODES | {"server2": f"{NODES['server2']}, health: {{banner_timeout: 500ms}}"},
        directory=tmp_path,
        health=f"port: {smtp}, interval: 300ms, fast_interval: 50ms, banner_timeout: 1m",
    )
    path.write_text(text.replace("127.0.39.3}", "127.0.39.3, health: {check: starttls}}"))
    dig, control = Dig("127.0.0.1", port), Control(tmp_path / "control.sock")

    def last(name: str) -> tuple[str, str]:
        (entry,) = (node for node in control.status()["nodes"] if node["node"] == name)
        return entry["state"], entry["last"]["result"]

    places = {name: [f"{NODES[name]}:{smtp}"] for name in ("server1", "server2")}
    command = [sys.executable, hostile.__file__, f"{NODES['hostile']}:{smtp}"]
    environment = hostile.environment(tmp_path)
    with (
        background(command, tmp_path / "hostile.log", environment) as node,
        nodes_at(places, tmp_path) as nodes,
    ):
        node.wait_for_output("serving")
        with serving(path):
            # The hostile node's TLS handshake fails, because it shares no key exchange method with
            # us.
            wait_until(lambda: last("hostile") == ("down", "tls"), 40, "its verdict")
            nodes["server2"].send(signal.SIGSTOP)
            wait_until(
                lambda: dig.addresses("mx1.example.com") == {NODES["server1"]}, 40, "another one's"
            )
            # Without its server, the command would query every other one on the machine.
            probed = rrdns("-c", str(path), "probe", "hostile")
        assert (probed.returncode, "handshake" in probed.stdout.lower()) == (1, True), probed.stdout
