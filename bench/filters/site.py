"""The filter nodes, their daemons and the customer's mail server.

This code changes routes, firewall rules and mounts, and leaves processes running. It must run in
its own network, mount and PID namespaces, whose end removes them all.
"""

import itertools
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from bench.filters import programs
from bench.filters.resolver import Resolver
from tools.fences import ROOT

CUSTOMER_SERVER = "203.0.113.80"
_NODES = "192.0.2"
# By default, the agent waits longer than a whole run before it calls mail stuck.
AGENT_MAX_AGE_SECONDS = 30
_AGENT_PORT = 2599
_START_SECONDS = 300.0
_NODES_PER_AMAVIS = 4
_WITH_RESOLV_CONF = 'mount --bind "$0" /etc/resolv.conf && exec "$@"'


@dataclass(slots=True)
class Daemon:
    """A program that listens on a TCP port, and its worker processes."""

    command: Sequence[str]
    directory: Path
    port: int
    address: str = "127.0.0.1"
    process: subprocess.Popen[bytes] | None = None

    @property
    def endpoint(self) -> str:
        """The address and the port, as ADDRESS:PORT."""
        return f"{self.address}:{self.port}"

    @property
    def log(self) -> str:
        """The end of the program's output."""
        return (self.directory / "log").read_text(errors="replace")[-2000:]

    def start(self) -> None:
        """Start the program as the leader of a process group."""
        with (self.directory / "log").open("ab") as log:
            self.process = subprocess.Popen(
                self.command, stdout=log, stderr=log, cwd=self.directory, start_new_session=True
            )

    def kill(self) -> None:
        """Kill all of its processes."""
        with suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)

    def freeze(self) -> None:
        """Stop all of its processes; the kernel still accepts connections for them."""
        os.killpg(self.process.pid, signal.SIGSTOP)


@dataclass(slots=True)
class Node:
    """Postfix on port 25 of an address."""

    postfix: Daemon
    resolver: Resolver
    scans_viruses: bool = False
    filters_after_queue: bool = False
    _idle_clients: list[socket.socket] = field(default_factory=list)

    @property
    def address(self) -> str:
        """The node's IPv4 address."""
        return self.postfix.address

    @property
    def spool(self) -> Path:
        """Postfix's queue directory, which is a small file system of its own."""
        return self.postfix.directory / "spool"

    def reload(self, **settings: str) -> None:
        """Override settings of main.cf, and reload Postfix."""
        path = self.postfix.directory / "etc/main.cf"
        lines = "".join(f"{key} = {value}\n" for key, value in settings.items())
        programs.write_backdated(path, path.read_text() + lines)
        self.postfix.process.send_signal(signal.SIGHUP)

    def fill_disk(self) -> None:
        """Leave no space in the queue's file system."""
        with suppress(OSError), (self.spool / "ballast").open("wb", buffering=0) as file:
            while True:
                file.write(bytes(4096))

    def freeze_service(self, name: str) -> None:
        """Stop the processes of one Postfix service."""
        master = str(self.postfix.process.pid)
        subprocess.run(["pkill", "-STOP", "--parent", master, "--exact", name], check=True)

    def count_processes(self, name: str) -> int:
        """Return the number of processes of one Postfix service; raises if there is none."""
        return int(_run("pgrep", "--count", "--parent", str(self.postfix.process.pid), "-x", name))

    def occupy(self, count: int) -> None:
        """Open connections that never send anything."""
        for number in range(count):
            source = (f"203.0.113.{100 + number}", 0)
            self._idle_clients.append(socket.create_connection((self.address, 25), 10, source))


def drop_packets(match: str) -> None:
    """Drop the packets that match an nftables expression."""
    _run("nft", f"add rule ip bench input {match} drop")


class Site:
    """Configures daemons and nodes, and then starts them all.

    Setups that ask for a filter by the same name share it, because filters are slow to start.
    The methods raise NotInstalledError.
    """

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self._daemons: dict[str, Daemon] = {}
        self._ports = itertools.count(20_000, 2 * _NODES_PER_AMAVIS)
        self._numbers = itertools.count(1)
        self._amavis_ports: dict[int, list[int]] = {}
        _prepare_namespaces(directory)
        customer = directory / "customer"
        listener = f"{CUSTOMER_SERVER}:25 inet n - n - - smtpd\n"
        command = programs.postfix(customer, listener, {"virtual_mailbox_maps": "static:inbox/"})
        self._daemons["customer"] = Daemon([*command, "-s"], customer, 25, CUSTOMER_SERVER)
        self.inbox = customer / "mail/inbox/new"

    def free_port(self) -> int:
        """Return an unused port of loopback."""
        return next(self._ports)

    def rspamd(self, name: str = "healthy", files: Mapping[str, str] | None = None) -> Daemon:
        """Return an rspamd milter; `files` are added to its local.d."""
        key = f"rspamd-{name}"
        if key not in self._daemons:
            directory, port = self.directory / key, self.free_port()
            command = programs.rspamd(directory, port, files or {})
            self._daemons[key] = Daemon(command, directory, port)
        return self._daemons[key]

    def shutdown_milter(self, milter: Daemon) -> Daemon:
        """Return a milter that makes Postfix greet with 421 while `milter` is dead."""
        directory, port = self.directory / f"shutdown-{milter.directory.name}", self.free_port()
        daemon = Daemon(programs.shutdown_milter(directory, port, milter.port), directory, port)
        self._daemons[directory.name] = daemon
        return daemon

    def clamd(self, name: str = "healthy") -> Daemon:
        """Return a ClamAV daemon."""
        key = f"clamd-{name}"
        if key not in self._daemons:
            directory, port = self.directory / key, self.free_port()
            self._daemons[key] = Daemon(programs.clamd(directory, port), directory, port)
        return self._daemons[key]

    def amavis(self, name: str = "healthy", clamd: str = "healthy") -> tuple[Daemon, int]:
        """Return an amavis daemon, and one of its ports that no other node uses."""
        key = f"amavis-{name}"
        if key not in self._daemons:
            directory, port = self.directory / key, self.free_port()
            ports = [port + 2 * number for number in range(_NODES_PER_AMAVIS)]
            command = programs.amavis(directory, ports, self.clamd(clamd).port)
            self._daemons[key] = Daemon(command, directory, port)
            self._amavis_ports[port] = ports
        daemon = self._daemons[key]
        return daemon, self._amavis_ports[daemon.port].pop()

    def postgrey(self, name: str, exempt: str) -> Daemon:
        """Return a postgrey daemon that lets the clients of one network pass."""
        directory, port = self.directory / f"postgrey-{name}", self.free_port()
        daemon = Daemon(programs.postgrey(directory, port, exempt), directory, port)
        self._daemons[directory.name] = daemon
        return daemon

    def certificate(self) -> Path:
        """Return a file with a new key and its self-signed certificate."""
        path = self.directory / f"certificate{next(self._numbers)}.pem"
        _run(
            *(programs.find("openssl"), "req", "-x509", "-newkey", "ed25519", "-nodes"),
            *("-subj", "/CN=mx.example.com", "-keyout", str(path), "-out", str(path)),
        )
        return path

    def node(
        self, listener: str = "- smtpd", services: str = "", plugin: str = "", **settings: str
    ) -> Node:
        """Return a node with an agent, which relays to the customer's server.

        `listener` is the process limit and the command of port 25, and `services` are further
        lines of master.cf. `plugin` is a command for the agent's `--check`. The filter is the
        healthy rspamd unless `smtpd_milters` is set.
        """
        if "smtpd_milters" not in settings:
            settings["smtpd_milters"] = f"inet:{self.rspamd().endpoint}"
        number = next(self._numbers)
        address, directory = f"{_NODES}.{number}", self.directory / f"node{number}"
        (directory / "spool").mkdir(parents=True)
        _run("mount", "-t", "tmpfs", "-o", "size=8m,mode=755", "spool", str(directory / "spool"))
        relaying = {
            "default_transport": "smtp",
            "relay_transport": "smtp",
            "relayhost": f"[{CUSTOMER_SERVER}]",
            "smtp_bind_address": address,
            "smtp_send_xforward_command": "yes",
            "smtpd_sender_restrictions": "reject_unknown_sender_domain",
            "notify_classes": "",
        }
        listeners = f"{address}:25 inet n - n - {listener}\n{services}"
        command = [*programs.postfix(directory, listeners, relaying | settings), "-s"]
        resolver = Resolver(f"127.0.53.{number}")
        resolv_conf = directory / "resolv.conf"
        resolv_conf.write_text(f"nameserver {resolver.address}\n")
        command = ["unshare", "--mount", "sh", "-c", _WITH_RESOLV_CONF, str(resolv_conf), *command]
        postfix = self._daemons[directory.name] = Daemon(command, directory, 25, address)

        (directory / "agent").mkdir()
        agent = [sys.executable, str(ROOT / "agent/rrdns-agent"), "--listen", address]
        agent += ["--config", str(directory / "etc"), "--max-age", str(AGENT_MAX_AGE_SECONDS)]
        agent += ["--check", plugin] if plugin else []
        self._daemons[f"agent{number}"] = Daemon(agent, directory / "agent", _AGENT_PORT, address)
        return Node(postfix, resolver)

    def start(self) -> None:
        """Start all daemons and wait until they listen; raises RuntimeError if one does not."""
        # An agent that starts before its node's filter would report it as dead.
        agents = [daemon for daemon in self._daemons.values() if daemon.port == _AGENT_PORT]
        _start([daemon for daemon in self._daemons.values() if daemon.port != _AGENT_PORT])
        _start(agents)


def _start(daemons: Sequence[Daemon]) -> None:
    for daemon in daemons:
        daemon.start()
    deadline = time.monotonic() + _START_SECONDS
    while daemons:
        time.sleep(0.2)
        listening = _run("ss", "--listening", "--tcp", "--numeric").split()
        daemons = [daemon for daemon in daemons if daemon.endpoint not in listening]
        for daemon in daemons:
            if daemon.process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"{daemon.directory.name} did not start: {daemon.log}")


def _prepare_namespaces(directory: Path) -> None:
    _run("mount", "-t", "tmpfs", "-o", "mode=755", "filters", str(directory))
    _run("ip", "link", "set", "lo", "up")
    for network in (programs.NAME_SERVERS, "203.0.113.0/24"):
        _run("ip", "route", "add", "local", network, "dev", "lo")
    # gdnsd and PowerDNS choose no source address, and must get the same exemptions as rrdns.
    _run("ip", "address", "add", "198.51.100.53/32", "dev", "lo")
    _run("ip", "route", "add", "local", f"{_NODES}.0/24", "dev", "lo", "src", "198.51.100.53")
    _run("nft", "add table ip bench")
    _run("nft", "add chain ip bench input { type filter hook input priority 0; }")


def _run(program: str, *arguments: str) -> str:
    done = subprocess.run(
        [programs.find(program), *arguments], capture_output=True, text=True, check=False
    )
    if done.returncode != 0:
        raise RuntimeError(f"{program} {' '.join(arguments)}: {done.stderr}")
    return done.stdout
