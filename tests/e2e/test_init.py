"""From plain A records to two live servers by `init` and `doctor`; then the delegation breaks.

NSD serves the root and the parent zone, and Unbound resolves, all in one network namespace.
"""

import json
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import mkdtemp

import pytest
from support.machines.netns import namespace
from support.machines.processes import background
from support.machines.programs import require_program
from support.servers.forking import prelude, without_alert_delay
from support.servers.nsd import nsd
from support.servers.serving import nodes_at, rrdns, serving
from support.waiting import wait_until
from support.wire.asking import Dig

ROOT, PARENT, NOWHERE = "198.18.0.1", "198.18.0.2", "198.18.0.9"
SERVERS = {"ns1": "198.18.1.1", "ns2": "198.18.1.2"}
NODES = {"mx1": "198.18.2.1", "mx2": "198.18.2.2"}
SOA = "$TTL 60\n@ SOA a.root.test. hostmaster.test. 1 7200 900 1209600 60\n"
ROOT_ZONE = f"""{SOA}\
@ NS a.root.test.
a.root.test. A {ROOT}
example.test. NS dns.example.test.
dns.example.test. A {PARENT}
"""
PARENT_ZONE = f"{SOA}@ NS dns\ndns A {PARENT}\n@ MX 10 mx1\n@ MX 20 mx2\n"
PLAIN_RECORDS = [f"{name}.example.test. IN A {address}" for name, address in NODES.items()]
ALERTS = ("RrdnsDelegationBroken", "RrdnsDelegationIncomplete")
# The alerts would otherwise wait for minutes, and last for one after their cause has gone.
QUICK_ALERT = prelude(
    f"{without_alert_delay(*ALERTS)}\n"
    "sys.modules['rrdns.features.alerts.lifecycle'].CALM_SECONDS = 1.0"
)
# Without a cache, a change in the parent zone is visible at once.
UNBOUND = f"""\
server:
  interface: 127.0.0.1
  do-daemonize: no
  use-syslog: no
  chroot: ""
  username: ""
  pidfile: ""
  directory: ""
  module-config: "iterator"
  local-zone: "test." nodefault
  cache-max-ttl: 0
  cache-max-negative-ttl: 0
stub-zone:
  name: "."
  stub-addr: {ROOT}
"""


class Deployment:
    """The parent zone, and the commands of an operator on the first name server."""

    def __init__(self, space, directory):
        self.space, self.directory = space, directory
        self.records = PLAIN_RECORDS
        self.parent = ExitStack()
        self.servers = {name: ExitStack() for name in SERVERS}

    def start(self, name):
        """Start or restart a name server."""
        self.servers[name].close()
        path = self.directory / name / "rrdns.yaml"
        self.servers[name].enter_context(serving(path, prefix=self.space.command(*QUICK_ALERT)))

    def publish(self, records):
        """Restart the parent's name server with these records."""
        self.parent.close()
        directory = Path(mkdtemp(dir=self.directory), "nsd")
        zones = {"example.test.": PARENT_ZONE + "".join(f"{record}\n" for record in records)}
        self.parent.enter_context(nsd(self.space, directory, [PARENT], zones))
        dig = Dig(PARENT, prefix=self.space.command())
        wait_until(lambda: "aa" in dig("example.test", "SOA", check=False).flags, 120, "the parent")

    def status(self):
        return json.loads(self.run("status", "--json").stdout)

    def findings(self):
        done = self.run("doctor", "--json")
        return {(each["subject"], each["code"]) for each in json.loads(done.stdout)["findings"]}

    @contextmanager
    def replaced(self, server, file, text):
        """Replace a file of a name server, and reload that server, while the block runs."""
        path = self.directory / server / file
        before = path.read_text()
        path.write_text(text)
        try:
            assert self.run("reload", server=server).returncode == 0
            yield
        finally:
            path.write_text(before)
            self.run("reload", server=server)

    def run(self, *words, server="ns1"):
        path = self.directory / server / "rrdns.yaml"
        return rrdns("-c", str(path), *words, prefix=self.space.command())

    def alerts(self):
        """Return the name and code of each active alert about the delegation."""
        return {
            (alert["labels"]["name"].rstrip("."), alert["labels"]["code"])
            for alert in self.status()["alerts"]["active"]
            if alert["alertname"] in ALERTS
        }


def printed_records(output, heading):
    block = output.partition(f"\n{heading}:\n")[2].partition("\n\n")[0]
    return [line.strip() for line in block.splitlines()]


def edited(written):
    """Set the peers' secret, a notification channel and a short interval in `init`'s output."""
    edits = {
        "# secret_file:": "secret_file:",
        "# alerts: {apprise_file: notify.urls}": "alerts: {command: [/bin/true]}",
        "monitor_delegation: {": "monitor_delegation: {interval: 1s, ",
    }
    for old, new in edits.items():
        assert written.count(old) == 1
        written = written.replace(old, new)
    return written


@pytest.fixture(scope="module")
def live(tmp_path_factory):
    unbound, directory = require_program("unbound"), tmp_path_factory.mktemp("init")
    with ExitStack() as stack:
        addresses = (ROOT, PARENT, NOWHERE, *SERVERS.values(), *NODES.values())
        space = stack.enter_context(namespace(*addresses))
        prefix, deployment = space.command(), Deployment(space, directory)
        stack.enter_context(nsd(space, directory / "root", [ROOT], {".": ROOT_ZONE}))
        stack.enter_context(deployment.parent)
        deployment.publish(PLAIN_RECORDS)
        (directory / "unbound.conf").write_text(UNBOUND)
        command = [*prefix, unbound, "-d", "-c", str(directory / "unbound.conf")]
        resolver = stack.enter_context(background(command, directory / "unbound.log"))
        resolver.wait_for_output("start of service")
        ports = {name: [f"{address}:25"] for name, address in NODES.items()}
        stack.enter_context(nodes_at(ports, directory, prefix))

        written = directory / "written.yaml"
        names = [f"--nameserver={name}.example.test={ip}" for name, ip in SERVERS.items()]
        options = ["--pool", "--resolver", "127.0.0.1", "-o", str(written), *names]
        done = rrdns("init", "example.test", *options, prefix=prefix)
        assert (done.returncode, done.stderr) == (0, ""), done.stderr
        assert printed_records(done.stdout, "Remove") == PLAIN_RECORDS
        deployment.records = printed_records(done.stdout, "Add")
        for name, address in SERVERS.items():
            path = directory / name / "rrdns.yaml"
            path.parent.mkdir()
            # Each server needs its own `server` section only because both run on one machine here.
            own = f'listen: "{address}:53", http: null, control: control.sock, state_directory: .'
            path.write_text(f"{edited(written.read_text())}server: {{{own}}}\n")
            path.with_name("peers.key").touch(0o600)
            path.with_name("peers.key").write_text("0123456789abcdef0123456789abcdef\n")
            stack.enter_context(deployment.servers[name])
            deployment.start(name)
        wait_until(
            lambda: "not delegated to rrdns yet" in deployment.run("status").stdout, 60, "a check"
        )
        first = deployment.status()["delegation"]["checked"]
        # A finding is confirmed in the second round.
        wait_until(
            lambda: deployment.status()["delegation"]["checked"] > first + 2, 60, "more checks"
        )
        deployment.status_before_delegation = deployment.status()
        yield deployment


def test_nothing_alarms_before_the_first_delegation(live):
    status = live.status_before_delegation
    assert (status["delegation"]["state"], status["delegation"]["findings"]) == ("pending", [])
    assert status["alerts"]["active"] == []


def test_the_printed_changes_put_all_nodes_behind_all_names(live):
    live.publish(live.records)
    wait_until(lambda: live.status()["delegation"]["state"] == "ok", 60, "a good delegation")
    done = live.run("doctor")
    assert done.returncode == 0, done.stdout + done.stderr
    assert live.run("check-config", "--strict").returncode == 0
    for name in NODES:
        output = live.space.run("dig", "@127.0.0.1", "+short", f"{name}.example.test", "A")
        assert sorted(output.split()) == sorted(NODES.values())


@pytest.mark.slow
def test_doctor_finds_what_only_a_drain_a_restart_or_a_receiver_would_show(live):
    live.publish(live.records)
    with live.replaced("ns2", "peers.key", "fedcba9876543210fedcba9876543210\n"):
        assert live.findings() == {(f"{SERVERS['ns2']}:53", "peer-secret")}
    with live.replaced("ns2", "peers.key", "fedcba9876543210fedcba9876543210\n"):
        # The files agree again, but the second server has not been reloaded.
        (live.directory / "ns2" / "peers.key").write_text("0123456789abcdef0123456789abcdef\n")
        assert "[peer-secret]" in live.run("doctor", server="ns2").stdout
    text = (live.directory / "ns1" / "rrdns.yaml").read_text()
    with live.replaced("ns1", "rrdns.yaml", text.replace("http: null", 'http: "127.0.0.1:80"')):
        assert live.findings() == {("server", "restart-needed")}
    (live.directory / "ns1" / "notify.urls").touch(0o600)
    with live.replaced(
        "ns1", "rrdns.yaml", text.replace("command: [/bin/true]", "apprise_file: notify.urls")
    ):
        assert live.findings() == {("alerts", "notification-file")}
    live.publish([*live.records, '@ TXT "v=spf1 mx -all"'])
    assert live.findings() == {("example.test", "spf-rotation")}


@pytest.mark.slow
def test_a_delegation_that_was_lost_during_a_restart_alarms(live):
    live.publish(live.records)
    wait_until(lambda: live.status()["delegation"]["state"] == "ok", 60, "a good delegation")
    live.servers["ns1"].close()
    live.publish(PLAIN_RECORDS)
    live.start("ns1")
    wait_until(lambda: ("mx2.example.test", "not-delegated") in live.alerts(), 60, "the alert")
    live.publish(live.records)
    wait_until(lambda: not live.alerts(), 60, "the end of the alert")


MX1 = "mx1.example.test."
# For each fault: the start of the records to remove from the parent zone, and the record to add.
FAULTS = {
    "not-delegated": (MX1, ""),
    "ns-missing": (f"{MX1} 3600 IN NS ns2", ""),
    "ns-foreign": ((), f"{MX1} 3600 IN NS dns.example.test."),
    "ds-mismatch": ((), f"{MX1} 3600 IN DS 12345 13 2 {'AB' * 32}"),
    "ns-alias": ("ns2.example.test.", f"ns2 CNAME box\nbox A {SERVERS['ns2']}"),
    "ns-unreachable": ("ns2.example.test.", f"ns2.example.test. 3600 IN A {NOWHERE}"),
}


@pytest.mark.parametrize(
    "code",
    [
        code if code == "ns-missing" else pytest.param(code, marks=pytest.mark.slow)
        for code in FAULTS
    ],
)
def test_doctor_and_the_alert_name_a_broken_delegation(live, code):
    removed, added = FAULTS[code]
    expected = (MX1.rstrip("."), code)
    assert expected not in live.alerts()
    live.publish([*(record for record in live.records if not record.startswith(removed)), added])
    done = live.run("doctor", "--json")
    findings = json.loads(done.stdout)["findings"]
    assert expected in {(each["subject"].rstrip("."), each["code"]) for each in findings}
    assert done.returncode == 1
    wait_until(lambda: expected in live.alerts(), 60, f"the alert for {code}")
