"""A validating resolver under a signed test root, and a mail sender that requires DANE.

The root and `test.` are signed by BIND's tools and served by NSD. rrdns has the zone of the MX
names and a filtered domain.
"""

import asyncio
import os
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import pytest
import trustme
from support.machines.netns import Namespace, namespace, resolv_conf
from support.machines.processes import background
from support.machines.programs import require_program
from support.servers.nsd import nsd
from support.servers.serving import rrdns, serving
from support.servers.signed_root import sign
from support.smtp.tls import context, issued, secured
from support.waiting import join, wait_until
from support.wire.accepting import accepting, stop_listening
from support.wire.asking import Dig

pytestmark = pytest.mark.slow

ROOT, SERVER = "198.18.0.1", "198.18.1.1"
ZONES = ("example.test", "customer.test")
NODES = ("198.18.2.1", "198.18.2.2")
MX = "mx1.example.test"
CONFIGURATION = f"""\
server: {{listen: ["{SERVER}:53"], http: null, control: control.sock, state_directory: .}}
health: {{check: starttls, dane: require, interval: 1s, fast_interval: 200ms, rise: 1}}
nodes: {{server1: {{primary: {NODES[0]}}}, server2: {{primary: {NODES[1]}}}}}
zones:
  example.test:
    dnssec: true
    nameservers: {{ns1: {SERVER}}}
    hosts: {{mx1: {{role: primary, ttl: 1s, tlsa: [{{certificate: mx.pem}}]}}}}
profiles:
  default: {{dnssec: true, nameservers: [ns1.example.test.], mx: ["10 {MX}."]}}
domains: [{{profile: default, names: [customer.test]}}]
"""
UNBOUND = f"""\
server:
  interface: 127.0.0.1
  do-daemonize: no
  use-syslog: no
  chroot: ""
  username: ""
  pidfile: ""
  directory: "{{directory}}"
  module-config: "validator iterator"
  trust-anchor-file: "{{directory}}/anchor"
  local-zone: "test." nodefault
  val-log-level: 2
stub-zone:
  name: "."
  stub-addr: {ROOT}
"""
ABOVE = """\
$TTL 60
@ SOA a.root.test. hostmaster.test. 1 7200 900 1209600 60
@ NS a.root.test.
"""
IN_TEST = f"""\
a.root A {ROOT}
example NS ns1.example
ns1.example A {SERVER}
customer NS ns1.example
"""


class Node:
    """One filtering node: port 25 of an address in the namespace, with STARTTLS."""

    def __init__(self, space: Namespace, address: str) -> None:
        self._space, self._address = space, address
        self._ended: Callable[[], None] = lambda: None

    def start(self, certificate: trustme.LeafCert) -> None:
        """Start listening, and present this certificate."""
        listening = self._space.open_socket(kind=socket.SOCK_STREAM)
        listening.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listening.bind((self._address, 25))
        runner, ended = asyncio.Runner(), asyncio.Event()
        handler = secured(lambda: context(certificate), ends=True)

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            with suppress(OSError, asyncio.IncompleteReadError):
                await handler(reader, writer)

        server = runner.run(asyncio.start_server(accepting(serve), sock=listening))
        thread = threading.Thread(target=lambda: runner.run(ended.wait()), daemon=True)
        thread.start()

        def end() -> None:
            runner.get_loop().call_soon_threadsafe(ended.set)
            join(thread)
            runner.run(stop_listening(server))
            runner.close()  # Also cancels the sessions that are still open.

        self._ended = end

    def stop(self) -> None:
        """Refuse connections."""
        self._ended()
        self._ended = lambda: None


@dataclass(frozen=True)
class World:
    """The test setup: clients for the resolver and for rrdns, and the SMTP nodes."""

    space: Namespace
    resolver: Dig
    server: Dig
    nodes: Sequence[Node]
    certificate: trustme.LeafCert


@pytest.fixture(scope="module")
def world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    unbound, directory = require_program("unbound"), tmp_path_factory.mktemp("signed")
    certificate, path = issued(MX), directory / "rrdns.yaml"
    certificate.cert_chain_pems[0].write_to_path(str(directory / "mx.pem"))
    path.write_text(CONFIGURATION)
    with ExitStack() as stack:
        space = stack.enter_context(namespace(ROOT, SERVER, *NODES))
        stack.enter_context(resolv_conf(space))
        prefix = space.command()
        nodes = [Node(space, address) for address in NODES]
        for node in nodes:
            node.start(certificate)
            stack.callback(node.stop)
        stack.enter_context(serving(path, prefix=prefix))
        below = [rrdns("-c", str(path), "dnssec", "ds", name) for name in ZONES]
        registry = ABOVE + IN_TEST + "".join(each.stdout for each in below)
        zones = {"test.": sign(directory, "test.", registry)}
        delegation = f"test. NS a.root.test.\na.root.test. A {ROOT}\n"
        delegation += (directory / "dsset-test.").read_text()
        zones["."] = sign(directory, ".", ABOVE + delegation)
        (directory / "anchor").write_text((directory / "dsset-.").read_text())
        stack.enter_context(nsd(space, directory / "nsd", [ROOT], zones))
        (directory / "unbound.conf").write_text(UNBOUND.format(directory=directory))
        command = [*prefix, unbound, "-d", "-c", str(directory / "unbound.conf")]
        program = stack.enter_context(background(command, directory / "unbound.log"))
        program.wait_for_output("start of service")
        resolver, server = (Dig(address, prefix=prefix) for address in ("127.0.0.1", SERVER))
        yield World(space, resolver, server, nodes, certificate)


@pytest.mark.parametrize(
    ("name", "rrtype", "status"),
    [
        ("customer.test", "MX", "NOERROR"), ("customer.test", "A", "NOERROR"),
        ("absent.customer.test", "A", "NXDOMAIN"), ("absent.test", "A", "NXDOMAIN"),
        (MX, "A", "NOERROR"), (MX, "AAAA", "NOERROR"), (f"_25._tcp.{MX}", "TLSA", "NOERROR"),
        ("absent.example.test", "A", "NXDOMAIN"),
    ],
)  # fmt: skip
def test_all_validates_from_the_root(world: World, name: str, rrtype: str, status: str) -> None:
    reply = world.resolver("+adflag", name, rrtype)
    assert (reply.status, "ad" in reply.flags) == (status, True), reply.text


def test_a_sender_verifies_each_node(world: World, tmp_path: Path) -> None:
    # Write a minimal main.cf, because a non-interactive install of Postfix creates none.
    (tmp_path / "main.cf").write_text("compatibility_level = 3.6\n")
    finger, seen = require_program("posttls-finger"), set()
    command = world.space.command(finger, "-c", "-l", "dane", "-L", "summary", "customer.test")
    for _ in range(40):
        done = subprocess.run(
            command,
            capture_output=True,
            text=True,
            check=False,
            timeout=120,
            env={**os.environ, "MAIL_CONFIG": str(tmp_path)},
        )
        said = done.stdout + done.stderr
        assert f"Verified TLS connection established to {MX}[" in said, said
        seen |= {address for address in NODES if f"[{address}]" in said}
        if len(seen) == len(NODES):
            return
    pytest.fail(f"only {seen} were tried")


def test_nodes_come_and_go_without_a_bogus_answer(world: World) -> None:
    def has(*wanted: str) -> bool:
        reply = world.resolver("+adflag", MX, "A")
        assert (reply.status, "ad" in reply.flags) == ("NOERROR", True), reply.text
        return set(reply.values) == set(wanted)

    for node, rest in zip(world.nodes, reversed(NODES), strict=True):
        node.stop()
        wait_until(partial(has, rest), 60, "the answer without a dead node")
        node.start(world.certificate)
        wait_until(partial(has, *NODES), 60, "the answer with both nodes")
        # A node whose key matches no TLSA record is removed like a dead one.
        node.stop()
        node.start(issued(MX, "other.example.test"))
        wait_until(partial(has, rest), 60, "the answer without a node that senders refuse")
        node.stop()
        node.start(world.certificate)
        wait_until(partial(has, *NODES), 60, "the answer with both nodes")
