"""Network namespaces for tests, with their own addresses and rules that drop packets."""

import itertools
import os
import socket
import subprocess
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from support.machines.ipv6 import require_ipv6_sockets
from support.machines.programs import require_namespaces, require_program
from support.servers.forking import enter
from support.waiting import DEADLINE_SECONDS

_NUMBERS = itertools.count(1)
# nftables rules that drop packets to listed addresses. Loading them twice is safe, because the
# chain is flushed first.
_SILENT = """\
add table inet silent
add set inet silent four { type ipv4_addr; }
add set inet silent six { type ipv6_addr; }
add chain inet silent input { type filter hook input priority 0; policy accept; }
flush chain inet silent input
add rule inet silent input ip daddr @four drop
add rule inet silent input ip6 daddr @six drop
"""


class Namespace:
    """A namespace with a loopback interface that holds the test's addresses."""

    def __init__(self, name: str) -> None:
        self.name = name

    def command(self, *words: str) -> list[str]:
        """Return the command line that runs `words` in the namespace."""
        return ["ip", "netns", "exec", self.name, *words]

    def run(self, *words: str, stdin: str | None = None) -> str:
        """Run a command in the namespace and return its output; asserts that it succeeds."""
        done = subprocess.run(
            self.command(*words),
            capture_output=True,
            text=True,
            check=False,
            input=stdin,
            timeout=DEADLINE_SECONDS,
        )
        assert done.returncode == 0, f"{words}: {done.stderr}{done.stdout}"
        return done.stdout

    def ip(self, *commands: str) -> None:
        """Run several `ip` commands in one process."""
        self.run("ip", "-batch", "-", stdin="".join(f"{command}\n" for command in commands))

    def add_addresses(self, addresses: Sequence[str]) -> None:
        """Give the loopback interface more addresses; usable at once."""
        if any(":" in address for address in addresses):
            require_ipv6_sockets()
        self.ip(*(f"address add {each} dev lo{' nodad' * (':' in each)}" for each in addresses))

    def lead_away(self, *networks: str) -> None:
        """Route the given networks to a dead-end interface, so that packets to them are lost."""
        self.run("ip", "link", "add", "far", "up", "type", "veth", "peer", "name", "away")
        self.run("ip", "link", "set", "away", "up")
        for network in networks:
            self.run("ip", "route", "add", network, "dev", "far")

    def drop(self, *addresses: str) -> None:
        """Silently drop every packet to these addresses."""
        require_program("nft")
        self.run("nft", "-f", "-", stdin=_SILENT + _elements("add", addresses))

    def undrop(self, *addresses: str) -> None:
        """Let packets to these addresses through again; without any, all packets."""
        require_program("nft")
        rules = _elements("delete", addresses) if addresses else "delete table inet silent\n"
        self.run("nft", "-f", "-", stdin=rules)

    def open_socket(
        self,
        family: socket.AddressFamily = socket.AF_INET,
        kind: socket.SocketKind = socket.SOCK_DGRAM,
    ) -> socket.socket:
        """Return a socket of the namespace, for use in this process."""
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(self._socket_inside, family, kind).result(DEADLINE_SECONDS)

    def _socket_inside(
        self, family: socket.AddressFamily, kind: socket.SocketKind
    ) -> socket.socket:
        # setns affects only the calling thread. This thread is temporary, and the socket stays in
        # the namespace after it ends.
        enter(self.name)
        return socket.socket(family, kind)


def _elements(verb: str, addresses: Sequence[str]) -> str:
    sets = {address: "six" if ":" in address else "four" for address in addresses}
    return "".join(f"{verb} element inet silent {of} {{ {one} }}\n" for one, of in sets.items())


@contextmanager
def resolv_conf(inside: Namespace, address: str = "127.0.0.1") -> Iterator[None]:
    """Make the programs in a namespace use and trust the resolver at `address`."""
    directory = Path("/etc/netns", inside.name)
    directory.mkdir(parents=True)
    file = directory / "resolv.conf"
    file.write_text(f"nameserver {address}\noptions edns0 trust-ad\n")
    try:
        yield
    finally:
        file.unlink()
        directory.rmdir()


@contextmanager
def namespace_of(pid: int) -> Iterator[Namespace]:
    """Give the network namespace of a process a name, so that programs can be started in it."""
    name = f"rrdns-{os.getpid()}-{next(_NUMBERS)}"
    subprocess.run(["ip", "netns", "attach", name, str(pid)], check=True, timeout=DEADLINE_SECONDS)
    try:
        yield Namespace(name)
    finally:
        subprocess.run(["ip", "netns", "del", name], check=True, timeout=DEADLINE_SECONDS)


@contextmanager
def namespace(*addresses: str) -> Iterator[Namespace]:
    """Make a namespace with these addresses; the test is skipped where that is not allowed."""
    require_namespaces()
    name = f"rrdns-{os.getpid()}-{next(_NUMBERS)}"
    subprocess.run(["ip", "netns", "add", name], check=True, timeout=DEADLINE_SECONDS)
    try:
        inside = Namespace(name)
        inside.run("ip", "link", "set", "lo", "up")
        inside.add_addresses(addresses)
        yield inside
    finally:
        subprocess.run(["ip", "netns", "del", name], check=True, timeout=DEADLINE_SECONDS)
