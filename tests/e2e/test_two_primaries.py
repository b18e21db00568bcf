"""BIND, Knot and NSD follow two rrdns primaries through outages, a key rollover and re-signing."""

import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import dns.exception
import dns.message
import dns.name
import dns.query
import dns.rdatatype
import dns.rrset
import pytest
from support.machines.clock import Clock
from support.machines.ports import free_port
from support.machines.processes import background
from support.machines.programs import require_program
from support.servers.control import Control
from support.servers.serving import RRDNS, nodes_at, rrdns
from support.waiting import wait_until
from support.wire.validating import dns as validating

from rrdns.features.dnssec.algorithms import ECDSAP256SHA256
from rrdns.features.dnssec.key_directory import KeyDirectory
from rrdns.features.dnssec.keys import Timing
from rrdns.model.names import from_text

pytestmark = pytest.mark.slow

# Each server has its own address, by which the others identify it.
OURS = ("127.0.0.51", "127.0.0.52")
NODES = {"server1": "127.0.0.11", "server2": "127.0.0.12"}
ZONE, HOST = "example.com.", "mx1.example.com."
# Longer than the time that a server waits before it raises its serial above the other server's.
QUIET_SECONDS = 3.0
CONFIGURATION = """\
server: {{listen: ["{address}:{port}"], http: null, control: {own}/c.sock, state_directory: {own}}}
health: {{check: ehlo, port: {smtp}, interval: 500ms, fast_interval: 100ms}}
dnssec: {{keys: {directory}/keys}}
other_servers: [127.0.0.51:{first}, 127.0.0.52:{second}]
nodes: {{server1: {{primary: 127.0.0.11}}, server2: {{primary: 127.0.0.12}}}}
zones:
  example.com:
    dnssec: true
    soa: {{serial: 2026122301, ttl: 1m}}
    nameservers: {{ns1: 192.0.2.53, ns2: 192.0.2.54}}
    hosts: {{mx1: {{role: primary}}}}
transfers:
  secondaries:
    - {{address: 127.0.0.1, port: {bind}}}
    - {{address: 127.0.0.61, port: {knot}}}
    - {{address: 127.0.0.63, port: {nsd}}}
"""
BIND = """\
options {{
  directory "{own}"; pid-file "{own}/pid"; session-keyfile "{own}/key"; recursion no; notify no;
  transfer-source 127.0.0.1;
  listen-on port {port} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }}; dnssec-validation no;
}};
controls {{ }};
zone "example.com" {{
  type secondary; file "zone"; primaries {{ 127.0.0.51 port {first}; 127.0.0.52 port {second}; }};
}};
"""
KNOT = """\
server:
    listen: 127.0.0.61@{port}
    rundir: "{own}"
database:
    storage: "{own}"
remote:
  - id: a
    address: 127.0.0.51@{first}
    via: 127.0.0.61
  - id: b
    address: 127.0.0.52@{second}
    via: 127.0.0.61
acl:
  - id: changes
    address: [127.0.0.51, 127.0.0.52]
    action: notify
zone:
  - domain: example.com
    storage: "{own}"
    master: [a, b]
    acl: changes
"""
NSD = """\
server:
    ip-address: 127.0.0.63
    port: {port}
    username: ""
    zonesdir: "{own}"
    pidfile: ""
    database: ""
    zonelistfile: "{own}/zone.list"
    xfrdfile: "{own}/xfrd.state"
    xfrdir: "{own}"
remote-control:
    control-enable: no
zone:
    name: "example.com"
    request-xfr: 127.0.0.51@{first} NOKEY
    request-xfr: 127.0.0.52@{second} NOKEY
    outgoing-interface: 127.0.0.63
    allow-notify: 127.0.0.51 NOKEY
    allow-notify: 127.0.0.52 NOKEY
"""
SECONDARIES = {
    "bind": ("named", "127.0.0.1", BIND, ["-g", "-c"]),
    "knot": ("knotd", "127.0.0.61", KNOT, ["--config"]),
    "nsd": ("nsd", "127.0.0.63", NSD, ["-d", "-c"]),
}


class Fleet:
    """Two rrdns primaries, and the addresses of their secondaries."""

    def __init__(self, directory: Path, stack: ExitStack) -> None:
        self.clock = Clock(directory)
        smtp = free_port(NODES["server1"])
        self.ports = {kind: free_port(entry[1]) for kind, entry in SECONDARIES.items()}
        self.own_ports = [free_port(address) for address in OURS]
        # Generate the key in advance, or two servers that start together would each generate their
        # own.
        KeyDirectory(directory / "keys").generate(from_text(ZONE), ECDSAP256SHA256, Timing())
        both = dict(zip(("first", "second"), self.own_ports, strict=True))
        self.paths, self.servers = [], []
        for number, (address, port) in enumerate(zip(OURS, self.own_ports, strict=True)):
            own = directory / f"server{number}"
            own.mkdir()
            path = own / "rrdns.yaml"
            path.write_text(
                CONFIGURATION.format(
                    address=address,
                    port=port,
                    own=own,
                    directory=directory,
                    smtp=smtp,
                    **self.ports,
                    **both,
                )
            )
            command = [*RRDNS, "-c", str(path), "serve"]
            self.paths.append(str(path))
            self.servers.append(
                stack.enter_context(background(command, own / "log", self.clock.env))
            )
        for kind, (program, _, text, words) in SECONDARIES.items():
            own = directory / kind
            own.mkdir()
            (own / "conf").write_text(text.format(own=own, port=self.ports[kind], **both))
            command = [require_program(program), *words, str(own / "conf")]
            stack.enter_context(background(command, own / "log", self.clock.env))
        places = {name: [f"{address}:{smtp}"] for name, address in NODES.items()}
        self.nodes = stack.enter_context(nodes_at(places, directory))
        for server in self.servers:
            server.wait_for_output("ready listen=")

    def ask(self, kind: str, name: str, rrtype: str) -> dns.rrset.RRset:
        """Return what a secondary answers, once its signature is checked."""
        query = dns.message.make_query(name, rrtype, want_dnssec=True)
        reply = dns.query.udp(query, SECONDARIES[kind][1], timeout=2, port=self.ports[kind])
        owner, wanted = dns.name.from_text(name), dns.rdatatype.from_text(rrtype)
        rrset = reply.get_rrset(reply.answer, owner, 1, wanted)
        signature = reply.get_rrset(reply.answer, owner, 1, dns.rdatatype.RRSIG, wanted)
        keys = rrset if rrtype == "DNSKEY" else self.ask(kind, ZONE, "DNSKEY")
        by_name = {dns.name.from_text(ZONE): keys}
        validating.dnssec.validate(rrset, signature, by_name, now=self.clock.now())
        return rrset

    def all_have(self, what: str, name: str, rrtype: str, wanted: set[str] | int) -> None:
        """Wait until every secondary returns these records, or this number of records."""

        def done() -> bool:
            try:
                answers = [self.ask(kind, name, rrtype) for kind in SECONDARIES]
            except (AttributeError, OSError, dns.exception.DNSException):
                return False
            given = [{rdata.to_text() for rdata in rrset} for rrset in answers]
            return all(each == wanted or len(each) == wanted for each in given)

        wait_until(done, 60, what)

    def agree(self) -> None:
        """Wait until all secondaries have the same, current version of one primary's zone."""

        def done() -> bool:
            newest = [self.newest(server) for server in range(2)]
            soas = [
                {rdata.to_text() for rdata in self.ask(kind, ZONE, "SOA")} for kind in SECONDARIES
            ]
            return newest[0] != newest[1] and soas[0] in newest and soas == soas[:1] * len(soas)

        wait_until(done, 60, "one version everywhere")

    def settle(self) -> None:
        """Wait until neither server gives the zone a newer serial for some time."""
        seen: list[tuple[float, object]] = [(0.0, None)]

        def done() -> bool:
            now = [self.newest(server) for server in range(2)]
            if now != seen[0][1]:
                seen[0] = time.monotonic(), now
            return time.monotonic() - seen[0][0] > QUIET_SECONDS

        wait_until(done, 60, "no newer versions")

    def newest(self, server: int) -> set[str]:
        """Return the SOA of one server."""
        query = dns.message.make_query(ZONE, "SOA")
        reply = dns.query.udp(query, OURS[server], timeout=60, port=self.own_ports[server])
        return {rdata.to_text() for rdata in reply.answer[0]}


@pytest.fixture
def fleet(tmp_path: Path) -> Iterator[Fleet]:
    with ExitStack() as stack:
        yield Fleet(tmp_path, stack)


def test_the_newest_change_wins_whichever_server_dies(fleet: Fleet) -> None:
    both = set(NODES.values())
    fleet.all_have("both nodes", HOST, "A", both)
    first, second = (Control(Path(path).parent / "c.sock") for path in fleet.paths)
    # Change both servers differently within one second, so that two versions get the same serial.
    first.put("server1", "down")
    second.put("server2", "down")
    fleet.agree()
    # Give the second server more changes, which would put it ahead if serials counted changes.
    for state in ("up", "down", "auto"):
        second.put("server2", state)
    first.put("server1", "auto")
    fleet.all_have("both nodes again", HOST, "A", both)
    # Both servers raised their serials above each other's. With equal contents, that must stop.
    fleet.settle()
    # An override that only one server has disappears when that server dies.
    second.put("server1", "down")
    fleet.all_have("one node", HOST, "A", {NODES["server2"]})
    fleet.servers[1].kill()
    fleet.all_have("the nodes of the living server", HOST, "A", both)
    # Advance the clock, because the rapid changes have used up the serials of the next few seconds.
    fleet.clock.put_forward(10)
    fleet.nodes["server1"].kill()
    fleet.all_have("the living node", HOST, "A", {NODES["server2"]})
    assert rrdns("-c", fleet.paths[0], "dnssec", "roll", ZONE).returncode == 0
    fleet.all_have("both keys", ZONE, "DNSKEY", 2)
    # Advance 16 days in steps: signatures last at most two weeks, and a secondary's zone expires
    # after one.
    before = fleet.newest(0)
    for _ in range(4):
        fleet.clock.put_forward(4 * 86400)
        fleet.all_have("valid answers", HOST, "A", {NODES["server2"]})
    wait_until(lambda: fleet.newest(0) != before, 60, "new signatures")
    fleet.all_have("the newest version", ZONE, "SOA", fleet.newest(0))
    fleet.all_have("both keys", ZONE, "DNSKEY", 2)
