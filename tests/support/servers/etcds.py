"""Three real etcds as operators should run them: TLS, certificates of clients, and a password."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import trustme

from support.machines.netns import Namespace
from support.machines.processes import Background, background
from support.machines.programs import require_program
from support.waiting import DEADLINE_SECONDS, wait_until

PASSWORD = "not for everybody"
PREFIX = "/rrdns"


class Etcds:
    """Three etcds on addresses of one machine; `running` maps each address to its process.

    A client needs a certificate from the test CA and the password of the user "rrdns". It can then
    access only the keys below PREFIX.
    """

    def __init__(self, directory: Path, machine: Namespace, addresses: tuple[str, ...]) -> None:
        self.directory = directory
        self.addresses = addresses
        self.endpoints = [f"https://{address}:2379" for address in addresses]
        self.running: dict[str, Background] = {}
        self._machine = machine
        authority = trustme.CA()
        authority.cert_pem.write_to_path(directory / "ca.pem")
        server = authority.issue_cert(*addresses)
        for name, issued in (
            ("server", server),
            # The certificate's common name is not an etcd user, so only the password identifies a
            # client.
            ("client", authority.issue_cert("ns.test", common_name="some machine")),
        ):
            issued.private_key_pem.write_to_path(directory / f"{name}.key")
            issued.cert_chain_pems[0].write_to_path(directory / f"{name}.pem")
        (directory / "password").write_text(f"{PASSWORD}\n")

    @property
    def settings(self) -> str:
        """The value of `cluster.etcd` for a member."""
        own = self.directory
        return (
            f"{{endpoints: {json.dumps(self.endpoints)}, ca: {own}/ca.pem,"
            f" certificate: {own}/client.pem, key: {own}/client.key,"
            f" username: rrdns, password_file: {own}/password}}"
        )

    @contextmanager
    def serving(self) -> Iterator[None]:
        """Run the three etcd members during the `with` block."""
        with ExitStack() as stack:
            for address in self.addresses:
                self._start(address, stack)
            wait_until(lambda: self._ctl("endpoint", "health").returncode == 0, 60, "etcd")
            if not (self.directory / "prepared").exists():
                self._prepare()
            yield

    def _start(self, address: str, stack: ExitStack) -> None:
        own = self.directory
        peers = ",".join(f"{one}=http://{one}:2380" for one in self.addresses)
        command = [
            *self._machine.command(require_program("etcd")),
            *(f"--name={address}", f"--data-dir={own}/{address}", "--log-level=error"),
            *(f"--listen-peer-urls=http://{address}:2380", f"--initial-cluster={peers}"),
            f"--initial-advertise-peer-urls=http://{address}:2380",
            f"--listen-client-urls=https://{address}:2379",
            f"--advertise-client-urls=https://{address}:2379",
            *(f"--cert-file={own}/server.pem", f"--key-file={own}/server.key"),
            *("--client-cert-auth", f"--trusted-ca-file={own}/ca.pem"),
            "--bcrypt-cost=4",
            # Long timeouts avoid spurious etcd elections on a slow test machine.
            *("--heartbeat-interval=250", "--election-timeout=2500"),
        ]
        program = background(command, own / f"{address}.log")
        self.running[address] = stack.enter_context(program)

    def _prepare(self) -> None:
        """Create the etcd user as docs/cluster.md describes, and turn on authentication."""
        for words in (
            ("user", "add", "root:root"),
            ("user", "grant-role", "root", "root"),
            ("role", "add", "rrdns"),
            ("role", "grant-permission", "rrdns", "--prefix=true", "readwrite", f"{PREFIX}/"),
            ("user", "add", f"rrdns:{PASSWORD}"),
            ("user", "grant-role", "rrdns", "rrdns"),
            ("auth", "enable"),
        ):
            self.ctl(*words)
        (self.directory / "prepared").touch()

    def leader(self) -> str:
        """Wait until etcd has a leader, and return its address."""
        return wait_until(self._leader, 60, "an etcd that leads")

    def _leader(self) -> str:
        for address, endpoint in zip(self.addresses, self.endpoints, strict=True):
            done = self._ctl("endpoint", "status", "-w=json", endpoint=endpoint)
            if done.returncode == 0:
                status = json.loads(done.stdout)[0]["Status"]
                if status["leader"] == status["header"]["member_id"]:
                    return address
        return ""

    def ctl(self, *words: str, endpoint: str | None = None) -> str:
        """Run etcdctl as root and return its output."""
        done = self._ctl(*words, endpoint=endpoint)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def _ctl(self, *words: str, endpoint: str | None = None) -> subprocess.CompletedProcess[str]:
        own = self.directory
        return subprocess.run(
            [
                *self._machine.command(require_program("etcdctl")),
                f"--endpoints={endpoint or ','.join(self.endpoints)}",
                *(f"--cacert={own}/ca.pem", f"--cert={own}/client.pem", f"--key={own}/client.key"),
                *(["--user=root:root"] if (own / "prepared").exists() else []),
                *words,
            ],
            capture_output=True,
            text=True,
            check=False,
            env={"ETCDCTL_API": "3", "PATH": "/usr/sbin:/usr/bin:/sbin:/bin"},
            timeout=DEADLINE_SECONDS,
        )
