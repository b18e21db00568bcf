"""With the shipped files, real secondaries stay current while their first primary is silent."""

import json
import re
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack, closing
from itertools import filterfalse
from pathlib import Path

import dns.message
import pytest
from support.machines.segment import segment
from support.servers.packaged_secondaries import PackagedSecondary
from support.servers.serving import rrdns, serving
from support.servers.validation import BadAnswerError, Client
from support.waiting import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.ipv6_sockets]

SECRET = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
PRIMARIES = {"ns1": "198.51.100.53", "ns2": "198.51.100.54"}
SECONDARIES = {
    "knot": "198.51.100.61",
    "bind": "198.51.100.62",
    "powerdns": "198.51.100.63",
    "nsd": "198.51.100.64",
    # Debian 12's NSD also keeps its zones in a database. NSD 4.8 and later have none.
    "nsd-without-database": "198.51.100.65",
}
NSDS = ("nsd", "nsd-without-database")
MX = "10 mx1.example.com."
# Below the two minutes for which NSD waits by default, and far above BIND's timer of 30 seconds.
DEADLINE_SECONDS = 100
# Records each attempt to connect, before the rules of `Namespace.drop` discard it.
RECORD_CONNECTIONS = """\
add table ip record
add set ip record clients { type ipv4_addr . inet_service; flags dynamic; }
add chain ip record input { type filter hook input priority -1; }
add rule ip record input tcp flags syn add @clients { ip saddr . tcp sport }
"""


class Lab:
    """Two rrdns peers and their secondaries; `addresses` are those that are not drained."""

    def __init__(self, directory: Path, stack: ExitStack) -> None:
        self.directory = directory
        self.addresses = [f"192.0.2.{number}" for number in range(1, 6)]
        machines = {**PRIMARIES, **SECONDARIES, "client": "198.51.100.1"}
        self.networks = stack.enter_context(
            segment({name: [f"{address}/24"] for name, address in machines.items()})
        )
        self._client = stack.enter_context(closing(Client(self.networks["client"])))
        self.secondaries = {}
        for name in SECONDARIES:
            kind, primaries = name.partition("-")[0], list(PRIMARIES.values())
            self.secondaries[name] = PackagedSecondary(
                kind, self.networks[name], directory / name, SECRET, primaries
            )
            stack.callback(self.secondaries[name].kill)
        with self.secondaries["nsd-without-database"].configuration.open("a") as file:
            file.write('server:\n    database: ""\n')
        self.primaries = {
            name: stack.enter_context(
                serving(self._configure(name), prefix=self.networks[name].command())
            )
            for name in PRIMARIES
        }

    def _configure(self, name: str) -> Path:
        directory = self.directory / name
        directory.mkdir()
        (directory / "fleet.key").write_text(SECRET)
        config = {
            "server": {"http": None, "control": "control.sock", "state_directory": str(directory)},
            "health": {"check": "none"},
            "nodes": {_node(address): address for address in self.addresses},
            "zones": {
                "example.com": {"nameservers": PRIMARIES, "hosts": {"mx1": {"role": "primary"}}}
            },
            "profiles": {"default": {"nameservers": ["ns1.example.com."], "mx": [MX]}},
            "domains": [{"names": ["customer.test"]}],
            "peers": {"servers": list(PRIMARIES.values())},
            "transfers": {
                "keys": {"fleet": {"secret_file": "fleet.key"}},
                "secondaries": [
                    *({"address": address, "key": "fleet"} for address in SECONDARIES.values()),
                    {"address": SECONDARIES["powerdns"], "notify": False},
                ],
                "catalog": {"name": "catalog.example.com"},
            },
        }
        (directory / "rrdns.yaml").write_text(json.dumps(config))
        return directory / "rrdns.yaml"

    def silence_first_primary(self) -> None:
        network = self.networks["ns1"]
        network.drop(PRIMARIES["ns1"])
        network.run("nft", "-f", "-", stdin=RECORD_CONNECTIONS)
        self.primaries["ns1"].kill()

    def connections_to_first_primary(self) -> set[tuple[str, str]]:
        """Return the source address and port of each TCP connection that was tried."""
        listed = self.networks["ns1"].run("nft", "--numeric", "list set ip record clients")
        return set(re.findall(r"([\d.]+) \. (\d+)", listed))

    def fail_over(self) -> None:
        """Remove an address on the second primary."""
        path, node = self.directory / "ns2/rrdns.yaml", _node(self.addresses.pop())
        done = rrdns("-c", str(path), "node", "drain", node, "--force")
        # The command fails, because the first primary does not confirm the drain.
        assert f"{node} is drained" in done.stdout, done.stdout + done.stderr

    def start(self, names: Collection[str] = SECONDARIES) -> None:
        for name in names:
            self.secondaries[name].start()

    def stop(self, names: Collection[str] = SECONDARIES) -> None:
        for name in names:
            self.secondaries[name].stop()

    def wait_until_current(self, names: Collection[str] = SECONDARIES) -> None:
        def is_current(name: str) -> bool:
            hosts = self._ask(name, "mx1.example.com", "A")
            return hosts == set(self.addresses) and self._ask(name, "customer.test", "MX") == {MX}

        self._wait_for_all(names, is_current, "current answers")

    def wait_for_zone_files(self, *names: str) -> None:
        def are_written(name: str) -> bool:
            texts = "".join(path.read_text() for path in self.secondaries[name].data.glob("*.zone"))
            hosts = set(re.findall(r"192\.0\.2\.\d+", texts))
            return hosts == set(self.addresses) and MX in texts

        self._wait_for_all(names, are_written, "current zone files")

    def _wait_for_all(
        self, names: Collection[str], condition: Callable[[str], bool], what: str
    ) -> None:
        """Wait with one deadline for all, so that a slow secondary gives the next no more time."""
        left = list(names)

        def is_done() -> bool:
            left[:] = filterfalse(condition, left)
            return not left

        try:
            wait_until(is_done, DEADLINE_SECONDS, what)
        except AssertionError as error:
            error.add_note(f"{left} in {self.directory}")
            raise

    def _ask(self, secondary: str, name: str, rrtype: str) -> set[str]:
        try:
            reply = dns.message.from_wire(self._client.ask(SECONDARIES[secondary], name, rrtype))
        except BadAnswerError:
            return set()
        return {rdata.to_text() for rrset in reply.answer for rdata in rrset}


def _node(address: str) -> str:
    return f"filter{address.rpartition('.')[2]}"


@pytest.fixture(scope="module")
def lab(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    with ExitStack() as stack:
        lab = Lab(tmp_path_factory.mktemp("silent"), stack)
        lab.start()
        lab.wait_until_current()
        lab.silence_first_primary()
        yield lab


def test_a_failover_waits_for_no_connection_to_the_silent_primary(lab: Lab) -> None:
    # The first primary's last NOTIFY may still draw a connection, so judge the second failover.
    lab.fail_over()
    lab.wait_until_current(NSDS)
    earlier = lab.connections_to_first_primary()
    lab.fail_over()
    lab.wait_until_current()
    clients = {address for address, _ in lab.connections_to_first_primary() - earlier}
    waited = {name for name, address in SECONDARIES.items() if address in clients}
    # Knot can forget the sender of a NOTIFY that arrives during a refresh, but waits only seconds.
    assert waited <= {"knot"}


def test_a_restart_with_one_primary_brings_the_current_zones(lab: Lab) -> None:
    lab.wait_for_zone_files("nsd-without-database")
    lab.stop(SECONDARIES.keys() - NSDS)
    lab.fail_over()
    # NSD stops with an outdated zone file; the others miss the failover.
    lab.wait_until_current(NSDS)
    lab.stop(NSDS)
    lab.start()
    lab.wait_until_current()


def test_a_restart_without_a_primary_keeps_the_zones(lab: Lab) -> None:
    # NSD writes its files only by a timer. Knot also writes them when it stops, so let it crash.
    lab.wait_for_zone_files("nsd-without-database", "knot")
    lab.secondaries["knot"].kill()
    lab.networks["ns2"].drop(PRIMARIES["ns2"])
    try:
        lab.stop()
        lab.start()
        lab.wait_until_current()
    finally:
        lab.networks["ns2"].undrop()
