"""Strict SMTP servers accept our EHLO name on any machine; if all reject it, the status says so."""

import asyncio
import re
from pathlib import Path

import pytest
from support.machines.ports import free_port
from support.machines.programs import require_namespaces
from support.servers.forking import prelude
from support.servers.serving import rrdns, serving
from support.smtp.crowd import crowd
from support.waiting import wait_until

# RFC 5321, section 4.1.2: a domain, or an address literal.
LABEL = "[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?"
VALID = re.compile(rf"{LABEL}(?:\.{LABEL})+|\[[0-9.]+\]|\[IPv6:[0-9A-Fa-f:.]+\]")
# Gives the process a host name of its own.
TAKE_NAME = """\
import os, socket
os.unshare(os.CLONE_NEWUTS)
socket.sethostname({!r})
"""


async def strict(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """An SMTP handler that accepts any valid EHLO name, except those in refused.test."""
    writer.write(b"220 ready\r\n")
    while line := (await reader.readline()).decode():
        verb, _, name = line.strip().partition(" ")
        if verb == "QUIT":
            writer.write(b"221 bye\r\n")
            return
        is_good = VALID.fullmatch(name) and name != "refused.test"
        writer.write(b"250 hello\r\n" if is_good else b"501 bad name\r\n")


@pytest.mark.parametrize("name", ["mx_check.example.com", "mx-.example.com", "mx", "a..b"])
def test_the_machines_own_name_may_be_no_name(name: str, path: Path) -> None:
    require_namespaces()
    with crowd({"server1": strict}) as peers:
        text = path.read_text().replace("check: none", f"port: {peers['server1'].port}")
        path.write_text(text.replace("192.0.2.11", "127.0.0.1"))
        done = rrdns("-c", str(path), "probe", "server1", prefix=prelude(TAKE_NAME.format(name)))
    assert done.returncode == 0, done.stdout


def test_a_greeting_that_every_node_refuses_is_our_fault(path: Path) -> None:
    with crowd({"server1": strict, "server2": strict}) as peers:
        text = path.read_text().replace("check: none", "helo: refused.test, fast_interval: 100ms")
        for address, one in zip(("192.0.2.11", "192.0.2.21"), peers.values(), strict=True):
            here = f"health: {{port: {one.port}, check_address: {{primary: 127.0.0.1}}}}"
            text = text.replace(address, f"{address}, {here}")
        path.write_text(text)
        with serving(path):
            wait_until(
                lambda: (
                    "Every node refuses our greeting" in rrdns("-c", str(path), "status").stdout
                ),
                30,
                "the status says whose fault it is",
            )


def test_a_machine_without_a_full_name_uses_that_of_a_name_server(path: Path) -> None:
    async def record(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"220 ready\r\n")
        session = ""
        while line := (await reader.readline()).decode():
            session += line
            writer.write(b"250 ok\r\n")
            if line.startswith("QUIT"):
                greetings.add((session.split()[1], "MAIL FROM" in session))
                return

    def configure(nameserver: str) -> set[tuple[str, bool]]:
        """Write the configuration, and return the greetings of the fast and transaction checks."""
        path.write_text(f"""\
server: {{listen: "127.0.0.1:{port}", http: null, control: control.sock, state_directory: null}}
health: {{port: {peers["node"].port}, interval: 1s, transaction: {{interval: 1s}}}}
nodes: {{node: 127.0.0.1}}
delegated: {{nameservers: [{nameserver}], hosts: [mx.example.com]}}
""")
        return {(nameserver, False), (nameserver, True)}

    require_namespaces()
    greetings, port, prefix = set(), free_port(), prelude(TAKE_NAME.format("a..b"))
    with crowd({"node": record}) as peers:
        first = configure("ns1.example.com")
        assert rrdns("-c", str(path), "probe", "node", prefix=prefix).returncode == 0
        assert greetings == first
        second = configure("ns2.example.com")
        with serving(path, prefix=prefix):
            wait_until(lambda: greetings == first | second, 60, "both checks")
            third = configure("ns3.example.com")
            assert rrdns("-c", str(path), "reload").returncode == 0
            wait_until(lambda: greetings == first | second | third, 60, "both checks")
