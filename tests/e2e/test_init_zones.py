"""Takes zones as people have them through `init` and its changes, and then delivers mail.

NSD serves the zones. A validating Unbound resolves for Postfix, which relays by MX lookup and is
also the backup MX of one zone. `init` and `doctor` use a second Unbound, with internal views.
"""

import json
import re
import smtplib
import socket
import subprocess
import time
from contextlib import ExitStack, contextmanager
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import pytest
from support.machines.netns import namespace, resolv_conf
from support.machines.processes import Background, background
from support.machines.programs import require_program
from support.servers.nsd import nsd
from support.servers.serving import nodes_at, rrdns, serving
from support.waiting import DEADLINE_SECONDS, wait_until
from support.wire.asking import Dig

pytestmark = pytest.mark.slow

ROOT, PARENT, INTERNAL, WEB = "198.18.0.1", "198.18.0.2", "10.0.0.53", "198.18.0.80"
NS1, NS2 = "198.18.1.1", "198.18.1.2"
ONE, TWO, SIX, NAT, RELAY = "198.18.2.1", "198.18.2.2", "2001:db8::25", "10.0.0.25", "198.18.3.1"
OUTSIDE, INSIDE = "127.0.0.1", "127.0.0.2"
SOA = "$TTL 60\n@ SOA ns.hoster. hostmaster.hoster. 1 7200 900 1209600 60\n"
EQUAL = "@ MX 10 mx1", "@ MX 10 mx2"
PLAIN = (*EQUAL, f"mx1 A {ONE}", f"mx2 A {TWO}")
BOTH = {"mx1": {ONE, TWO}, "mx2": {ONE, TWO}}
GIVEN = f"--nameserver=ns1.ZONE={NS1}", f"--nameserver=ns2.ZONE={NS2}"
NAMED = "--nameserver=ns1.ZONE", "--nameserver=ns2.ZONE"


class Shape(NamedTuple):
    """A zone, and what must follow from it. Without `answers`, the changes are incomplete."""

    records: tuple[str, ...]
    answers: dict[str, set[str]] | None
    warnings: tuple[str, ...] = ()
    findings: tuple[str, ...] = ()
    options: tuple[str, ...] = GIVEN


SHAPES = {
    "backup": Shape(
        ("@ MX 10 mx1", "@ MX 20 mx2", f"mx1 A {ONE}", f"mx2 A {RELAY}"),
        {"mx1": {ONE}, "mx2": {RELAY}},
        ("--pool",),
    ),
    "pool": Shape(("@ MX 10 mx1", "@ MX 20 mx2", *PLAIN[2:]), BOTH, options=("--pool", *GIVEN)),
    "wildcard": Shape((*PLAIN, f"* A {WEB}"), BOTH),
    "wildcard-guessed": Shape((*PLAIN, f"* A {WEB}"), None, ("no address",) * 2, options=()),
    "wildcard-named": Shape(
        (*PLAIN, "* CNAME www", f"www A {WEB}"), None, ("no address",) * 2, options=NAMED
    ),
    "wildcard-and-record": Shape((*PLAIN, f"* A {WEB}", f"ns1 A {WEB}"), BOTH, ("will lose",)),
    "hosts-file": Shape((*PLAIN, f"ns1 A {NS1}", f"ns2 A {NS2}"), BOTH, options=NAMED),
    "internal-view": Shape(PLAIN, BOTH),
    "private": Shape(
        (*EQUAL, f"mx1 A {ONE}", f"mx2 A {NAT}"),
        {"mx1": {ONE, NAT}, "mx2": {ONE, NAT}},
        (f"private address {NAT}",),
        ("private-address",),
    ),
    "mx-alias": Shape((*PLAIN[:3], "mx2 CNAME node.hoster."), BOTH),
    "ns-alias": Shape(
        (*PLAIN, "ns1 CNAME box", f"box A {NS1}", f"ns2 A {NS2}"), BOTH, ("alias",), options=NAMED
    ),
    "spf": Shape((*PLAIN, '@ TXT "v=spf1 mx -all"'), BOTH, ("fails SPF",), ("spf-rotation",)),
    "one-name": Shape(
        ("@ MX 10 mx1", f"mx1 A {ONE}", f"mx1 A {TWO}"), {"mx1": {ONE, TWO}}, ("several addresses",)
    ),
    "ipv6": Shape((*PLAIN[:3], f"mx2 AAAA {SIX}"), {"mx1": {ONE, SIX}, "mx2": {ONE, SIX}}),
    "signed": Shape(PLAIN, BOTH, ("is signed",)),
}

UNBOUND = """\
server:
  interface: {address}
  do-daemonize: no
  use-syslog: no
  chroot: ""
  username: ""
  pidfile: ""
  directory: ""
  local-zone: "test." nodefault
  cache-max-ttl: 0
  cache-max-negative-ttl: 0
{more}
stub-zone:
  name: "."
  stub-addr: {root}
"""
INTERNAL_VIEWS = f"""\
  local-data: "mx1.hosts-file.test. A 10.0.0.1"
  local-data: "ns1.hosts-file.test. A 127.0.1.1"
stub-zone:
  name: "internal-view.test."
  stub-addr: {INTERNAL}"""
INTERNAL_ZONE = f"{SOA}@ NS dc\ndc A {INTERNAL}\n@ MX 10 mx1\nmx1 A 10.0.0.1\nmx2 A 10.0.0.2\n"
MAIN = f"""\
compatibility_level = 3.6
queue_directory = {{root}}/spool
data_directory = {{root}}/data
myhostname = relay.hoster
mydestination =
alias_maps =
inet_interfaces = {RELAY}
inet_protocols = all
relay_domains = test
parent_domain_matches_subdomains = relay_domains
smtpd_peername_lookup = no
smtp_connection_cache_on_demand = no
maillog_file = /dev/stdout
"""
MASTER = """\
postlog unix-dgram n - n - 1 postlogd
smtp inet n - n - - smtpd
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
rewrite unix - - n - - trivial-rewrite
relay unix - - n - - smtp
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
anvil unix - - n - 1 anvil
proxymap unix - - n - - proxymap
"""


@contextmanager
def postfix_relay(space):
    require_program("postfix")
    daemons = space.run("postconf", "-d", "-h", "daemon_directory").strip()
    # Postfix's daemons may not enter pytest's own directory.
    with TemporaryDirectory(prefix="rrdns-postfix-") as directory:
        root = Path(directory)
        root.chmod(0o755)
        (root / "spool").mkdir()
        (root / "main.cf").write_text(MAIN.format(root=root))
        (root / "master.cf").write_text(MASTER)
        space.run("postfix", "-c", directory, "check")
        master = ["unshare", "--pid", "--fork", "--kill-child", f"{daemons}/master", "-i"]
        program = Background(space.command(*master, "-c", directory), root / "log")
        try:
            program.wait_for_output("daemon started")
            yield program
        finally:
            program.kill()


class Lab:
    def __init__(self, space, directory):
        self.space, self.directory, self._numbers = space, directory, count()
        keygen = [require_program("dnssec-keygen"), "-q", "-a", "ECDSAP256SHA256", "-f", "KSK"]
        self.key = directory / f"{self._run(*keygen, 'signed.test').strip()}.key"
        self.postfix = None

    def _run(self, *command):
        options = {"capture_output": True, "text": True, "cwd": self.directory}
        return subprocess.run(command, check=True, timeout=DEADLINE_SECONDS, **options).stdout

    @contextmanager
    def published(self, zone, records):
        text = f"{SOA}@ NS ns.hoster.\n" + "".join(f"{record}\n" for record in records)
        if zone == "signed.test":
            (self.directory / "zone").write_text(text)
            signzone = require_program("dnssec-signzone")
            text = self._run(signzone, "-q", "-S", "-z", "-o", zone, "-f", "-", "zone")
        directory = self.directory / f"parent{next(self._numbers)}"
        with nsd(self.space, directory, [PARENT], {f"{zone}.": text}):
            self.wait_for(PARENT, zone)
            yield

    def wait_for(self, server, zone):
        dig = Dig(server, prefix=self.space.command())
        wait_until(lambda: "aa" in dig(zone, "SOA", check=False).flags, 60, zone)

    def addresses(self, name):
        return set(self.space.run("dig", f"@{OUTSIDE}", "+short", name, "A", name, "AAAA").split())

    def deliver(self, zone):
        """Hand a message to Postfix, and return the address of the node that accepted it."""
        recipient = f"user{next(self._numbers)}@{zone}"
        client = smtplib.SMTP(local_hostname="sender.test")
        with self.space.open_socket(kind=socket.SOCK_STREAM) as client.sock, client:
            client.sock.connect((RELAY, 25))
            client.getreply()
            client.sendmail("", recipient, "Subject: test\r\n\r\ntest\r\n")
        pattern = re.compile(f"to=<{recipient}>, relay=.*status=.*")
        wait_until(lambda: pattern.search(self.postfix.output), 60, recipient)
        line = pattern.search(self.postfix.output)[0]
        assert "status=sent" in line
        return re.search(r"\[(.*?)\]", line)[1]


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    unbound, directory = require_program("unbound"), tmp_path_factory.mktemp("zones")
    root = f"{SOA}@ NS a.root.\na.root. A {ROOT}\nns.hoster. A {PARENT}\nnode.hoster. A {TWO}\n"
    root += "".join(f"{name}.test. NS ns.hoster.\n" for name in SHAPES)
    with ExitStack() as stack:
        addresses = ROOT, PARENT, INTERNAL, NS1, NS2, ONE, TWO, SIX, NAT, RELAY
        space = stack.enter_context(namespace(*addresses))
        lab = Lab(space, directory)
        stack.enter_context(resolv_conf(space, OUTSIDE))
        stack.enter_context(nsd(space, directory / "root", [ROOT], {".": root}))
        internal = {"internal-view.test.": INTERNAL_ZONE}
        stack.enter_context(nsd(space, directory / "internal", [INTERNAL], internal))
        lab.wait_for(ROOT, ".")
        lab.wait_for(INTERNAL, "internal-view.test")
        anchor = f'  trust-anchor-file: "{lab.key}"'
        for address, more in ((OUTSIDE, anchor), (INSIDE, INTERNAL_VIEWS)):
            file = directory / f"{address}.conf"
            file.write_text(UNBOUND.format(address=address, more=more, root=ROOT))
            command = space.command(unbound, "-d", "-c", str(file))
            resolver = stack.enter_context(background(command, directory / f"{address}.log"))
            resolver.wait_for_output("start of service")
        places = [f"{ONE}:25", f"{TWO}:25", f"{NAT}:25", f"{SIX}:25"]
        stack.enter_context(nodes_at({"nodes": places}, directory, space.command()))
        lab.postfix = stack.enter_context(postfix_relay(space))
        yield lab


def changed(zone, records, plan):
    """Apply init's changes; each record to remove must exist."""

    def absolute(name):
        return name if name.endswith(".") else f"{name}.{zone}.".removeprefix("@.")

    result = []
    for name, rrtype, value in (record.split(" ", 2) for record in records):
        result.append((absolute(name), rrtype, absolute(value) if rrtype == "CNAME" else value))
    for record in plan["remove"]:
        result.remove((record["name"], record["type"], record["value"]))
    result += [(record["name"], record["type"], record["value"]) for record in plan["add"]]
    return [" ".join(record) for record in result]


@pytest.mark.parametrize("name", SHAPES)
def test_mail_arrives_as_before_or_init_warns(lab, name, tmp_path):
    shape, zone, prefix = SHAPES[name], f"{name}.test", lab.space.command()
    options = [option.replace("ZONE", zone) for option in shape.options]
    with lab.published(zone, shape.records):
        lab.deliver(zone)
        done = rrdns("init", zone, "--json", "--resolver", INSIDE, *options, prefix=prefix)
    last_query_second = int(time.time())
    plan = json.loads(done.stdout)
    assert len(plan["warnings"]) == len(shape.warnings), plan["warnings"]
    for warning, words in zip(plan["warnings"], shape.warnings, strict=True):
        assert words in warning
    assert WEB not in plan["configuration"]
    if shape.answers is None:
        return

    path = tmp_path / "rrdns.yaml"
    own = f'listen: ["{NS1}:53", "{NS2}:53"], http: null, control: c.sock, state_directory: null'
    more = f"server: {{{own}}}\nalerts: {{command: [/bin/true]}}\n"
    path.write_text(plan["configuration"] + more)

    def run(command):
        return json.loads(rrdns("-c", str(path), command, "--json", prefix=prefix).stdout)

    # Unbound keeps a record with a TTL of 0 until the end of the second.
    wait_until(lambda: int(time.time()) > last_query_second, DEADLINE_SECONDS, "empty caches")
    with lab.published(zone, changed(zone, shape.records, plan)), serving(path, prefix=prefix):
        assert {host: lab.addresses(f"{host}.{zone}") for host in shape.answers} == shape.answers
        assert {lab.deliver(zone) for _ in range(4)} <= shape.answers["mx1"]
        report = run("doctor")
        wait_until(lambda: run("status")["delegation"]["state"] == "ok", 60, "a quiet monitor")
    assert {finding["code"] for finding in report["findings"]} == set(shape.findings), report
    assert report["unchecked"] == []
