"""The Debian package's server, under systemd in a test machine, with one delegated MX name."""

from support.machines.systemd import Machine
from support.waiting import wait_until
from support.wire.asking import Dig

STATE = "/var/lib/private/rrdns"
_CONFIGURATION = """\
health: {check: none}
nodes: {server1: 192.0.2.11, server2: 192.0.2.21, server3: 192.0.2.31}
delegated:
  nameservers: [ns1.example.com, ns2.example.com]
  hosts: [mx1.example.com]
"""
_UNITS = "rrdns.socket rrdns.service"


class PackagedServer:
    """A machine on which the package is installed."""

    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self.dig = Dig("127.0.0.1", prefix=machine.command())

    def shell(self, script: str) -> str:
        """Run commands as root, and return their output; asserts that all succeed."""
        return self.machine.run("sh", "-ec", script)

    def configure(self, settings: str = "", *, is_signed: bool) -> None:
        text = f"{_CONFIGURATION}  dnssec: {str(is_signed).lower()}\n{settings}\n"
        self.machine.path("/etc/rrdns/rrdns.yaml").write_text(text)

    def add_to_unit(self, settings: str) -> None:
        directory = self.machine.path("/etc/systemd/system/rrdns.service.d")
        directory.mkdir()
        (directory / "override.conf").write_text(f"[Service]\n{settings}\n")
        self.shell("systemctl daemon-reload")

    def start(self) -> None:
        self.shell(f"systemctl start {_UNITS}")

    def stop(self) -> None:
        self.shell(f"systemctl stop {_UNITS}")

    def key(self) -> list[str]:
        """Wait until the name is signed, and return its DNSKEY records."""
        return wait_until(lambda: self.dig("mx1.example.com", "DNSKEY").values, 60, "a DNSKEY")

    def state_owner(self) -> str:
        return self.shell(f"stat --format=%U {STATE}").strip()

    def assert_fresh_state_owner(self) -> None:
        """Assert that systemd gave a new state directory to nobody, if its release does that."""
        release = int(self.shell("systemctl --version").split()[1])
        user = self.shell("systemctl show --property=User --value rrdns").strip()
        assert self.state_owner() == ("nobody" if release >= 257 else user)
