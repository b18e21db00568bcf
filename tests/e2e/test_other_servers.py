"""`rrdns compare` reports the differences between two servers that should be identical."""

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support.machines.ports import free_port
from support.servers.serving import configuration, rrdns, serving

NODES = {"filter1": "192.0.2.11", "filter2": "192.0.2.12"}


class Pair:
    """The configurations of two servers, each of which lists both as peers."""

    def __init__(self, directory: Path) -> None:
        self.places = [f"127.0.5.{number}:{free_port()}" for number in (1, 2)]
        self.paths = [directory / f"ns{number}" / "rrdns.yaml" for number in (1, 2)]
        for number in (0, 1):
            self.paths[number].parent.mkdir()
            self.write(number)

    def write(self, number: int, **changes: Any) -> None:
        path = self.paths[number]
        text = configuration(
            listen=[self.places[number]], directory=path.parent, **{"nodes": NODES, **changes}
        )
        path.write_text(f"{text}other_servers: {json.dumps(self.places)}\n")

    def run(self, number: int, *words: str) -> subprocess.CompletedProcess[str]:
        return rrdns("-c", str(self.paths[number]), *words)

    def differences(self, number: int, code: int) -> list[tuple[str, str, str]]:
        done = self.run(number, "compare", "--json")
        assert done.returncode == code, done
        (other,) = json.loads(done.stdout)["other_servers"]
        return [(each["name"], each["here"], each["there"]) for each in other["differences"]]


@pytest.fixture
def pair(tmp_path: Path) -> Iterator[Pair]:
    made = Pair(tmp_path)
    with serving(made.paths[0]):
        yield made


def test_a_drain_a_forgotten_reload_and_a_server_that_is_off(pair: Pair) -> None:
    both, one = "192.0.2.11, 192.0.2.12", "192.0.2.11"
    with serving(pair.paths[1]):
        assert pair.differences(0, 0) == []

        down = pair.run(0, "node", "down", "filter2", "--for", "2h")
        there = f"{pair.places[1]} still answers differently: run there: "
        assert f"{there}rrdns node down filter2 --for 2h\n" in down.stdout
        assert ("mx1.example.com", one, both) in pair.differences(0, 1)
        assert pair.run(1, "node", "down", "filter2").returncode == 0
        assert pair.differences(1, 0) == []

        pair.write(0, nodes={"filter1": one})
        assert pair.run(0, "reload").returncode == 0
        assert pair.run(1, "node", "auto", "filter2").returncode == 0
        assert ("mx2.example.com", one, both) in pair.differences(0, 1)
        found = [json.loads(pair.run(number, "status", "--json").stdout) for number in (0, 1)]
        assert found[0]["answers"] != found[1]["answers"]

        pair.write(1, nodes={"filter1": one})
        assert pair.run(1, "reload").returncode == 0
        assert pair.differences(0, 0) == []
        found = [json.loads(pair.run(number, "status", "--json").stdout) for number in (0, 1)]
        assert found[0]["answers"] == found[1]["answers"]
    assert pair.differences(0, 2) == []
