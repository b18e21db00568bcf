"""A test cluster: three rrdns servers in namespaces, their SMTP nodes, and links to cut."""

import signal
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from support.machines.netns import Namespace
from support.machines.processes import Background
from support.machines.segment import segment
from support.servers.control import Control
from support.servers.etcds import PREFIX, Etcds
from support.servers.serving import RRDNS, configuration, start_node
from support.waiting import wait_until

MEMBERS = {"ns1": "10.62.0.1", "ns2": "10.62.0.2", "ns3": "10.62.0.3"}
NODES = {"server1": "10.62.1.1", "server2": "10.62.1.2", "server3": "10.62.1.3"}
STORES = ("10.62.2.1", "10.62.2.2", "10.62.2.3")
# Packets are dropped at the receiver, so the sender gets no error, as with a cut cable.
_CUT = """\
table inet cut {
  set pairs { type ipv4_addr . ipv4_addr; }
  chain input {
    type filter hook input priority 0
    ip saddr . ip daddr @pairs drop
  }
}
"""


class Cluster:
    """A running test cluster: the members' control sockets by name, and all its processes."""

    def __init__(self, directory: Path, machines: dict[str, Namespace], health: str) -> None:
        self.directory = directory
        self.machines = machines
        self.etcds = Etcds(directory, machines["stores"], STORES)
        self.members = {name: Control(directory / name / "control.sock") for name in MEMBERS}
        self.servers: dict[str, Background] = {}
        self.nodes: dict[str, Background] = {}
        for name, address in MEMBERS.items():
            place = directory / name
            place.mkdir()
            text = configuration(
                listen=[f"{address}:53"], nodes=NODES, directory=place, health=health
            ).replace("state_directory: null", f"state_directory: {place}")
            cluster = f"cluster: {{name: {name}, lease: 5s, prefix: {PREFIX}, etcd: "
            self.path(name).write_text(f"{text}{cluster}{self.etcds.settings}}}\n")

    def path(self, member: str) -> Path:
        """Return a member's configuration."""
        return self.directory / member / "rrdns.yaml"

    # --- starting and stopping processes ----------------------------------------------------------

    def start(self) -> None:
        """Start all members, and wait until they answer."""
        for name in MEMBERS:
            command = self.machines[name].command(*RRDNS, "-c", str(self.path(name)), "serve")
            self.servers[name] = Background(command, self.path(name).with_suffix(".log"))
        for server in self.servers.values():
            server.wait_for_output("ready listen=", 60)

    def stop(self) -> None:
        """Stop all members, as a reboot does."""
        for server in self.servers.values():
            server.send(signal.SIGTERM)
        for server in self.servers.values():
            server.stop()

    def kill(self) -> None:
        """Kill all cluster members and SMTP nodes."""
        for program in (*self.servers.values(), *self.nodes.values()):
            program.kill()

    def start_node(self, name: str) -> None:
        """Start a node, also one that was killed before."""
        log = self.directory / f"{name}.log"
        prefix = self.machines["nodes"].command()
        self.nodes[name] = start_node([f"{NODES[name]}:25"], log, prefix)

    # --- cutting and restoring network links ------------------------------------------------------

    def cut(self, senders: Iterable[str], receivers: Iterable[str]) -> None:
        """Drop all packets from `senders` to `receivers`, but not in the other direction."""
        for receiver in receivers:
            pairs = ", ".join(f"{sender} . {receiver}" for sender in senders)
            self._machine(receiver).run(
                "nft", "-f", "-", stdin=f"add element inet cut pairs {{ {pairs} }}\n"
            )

    def mend(self) -> None:
        """Let all packets through again."""
        for machine in self.machines.values():
            machine.run("nft", "flush", "set", "inet", "cut", "pairs")

    def _machine(self, address: str) -> Namespace:
        names = {own: name for name, own in MEMBERS.items()}
        other = "nodes" if address in NODES.values() else "stores"
        return self.machines[names.get(address, other)]

    # --- observing the cluster's state ------------------------------------------------------------

    def cluster(self, member: str) -> dict[str, Any]:
        """Return the `cluster` section of a member's status."""
        return dict(self.members[member].status()["cluster"])

    def wait_until_well(self) -> None:
        """Wait until every member has the health votes of all, and all see every node as up."""
        every = dict.fromkeys(MEMBERS, "up")

        def well() -> bool:
            found = [control.status() for control in self.members.values()]
            return all(
                not one["cluster"]["alone"] and all(node["votes"] == every for node in one["nodes"])
                for one in found
            )

        wait_until(well, 90, "members that all see every node")

    def wait_until_all(self, **expected: bool) -> None:
        """Wait until all members return just the expected nodes; unnamed nodes count as True."""

        def met() -> bool:
            return all(
                node["in_rotation"] is expected.get(node["node"], True)
                for control in self.members.values()
                for node in control.status()["nodes"]
            )

        wait_until(met, 90, f"all members see {expected}")


@contextmanager
def cluster(directory: Path, health: str) -> Iterator[Cluster]:
    """Run three members, three etcds and three nodes; `health` is the members' `health` section."""
    addresses = {
        **{name: [f"{address}/16"] for name, address in MEMBERS.items()},
        "nodes": [f"{address}/16" for address in NODES.values()],
        "stores": [f"{address}/16" for address in STORES],
    }
    with segment(addresses) as machines, ExitStack() as stack:
        for machine in machines.values():
            machine.run("nft", "-f", "-", stdin=_CUT)
        made = Cluster(directory, machines, health)
        stack.callback(made.kill)
        for name in NODES:
            made.start_node(name)
        stack.enter_context(made.etcds.serving())
        made.start()
        made.wait_until_well()
        yield made
        made.stop()
