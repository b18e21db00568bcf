"""config/load-balancer.yaml behind HAProxy, which is set up as docs/load-balancer.md says.

The nodes are Postfix with rspamd. The sender is Postfix too, and queries rrdns without a cache.
"""

import csv
import json
import re
import shlex
import smtplib
import socket
import tempfile
import uuid
from contextlib import ExitStack, closing
from pathlib import Path

import pytest
import yaml
from support.machines.netns import namespace, resolv_conf
from support.machines.programs import require_program
from support.servers.control import Control
from support.servers.forking import prelude
from support.servers.serving import rrdns, serving
from support.smtp.real_filters import Daemon, postfix, rspamd
from support.waiting import DEADLINE_SECONDS, wait_until

from bench.filters.programs import from_manual
from tools.fences import ROOT, fences

pytestmark = pytest.mark.slow

PAGE = ROOT / "docs/load-balancer.md"
MASTER_CF, HAPROXY_CFG = (block.text for block in fences(PAGE))
NAME_SERVERS = ("198.51.100.53", "203.0.113.53")
BALANCER, SENDER = "203.0.113.10", "203.0.113.25"
NODES = {"server1": "192.0.2.11", "server2": "192.0.2.21", "server3": "192.0.2.31"}
MX_NAMES = ("mx1", "mx2", "mx3", "mx4")
# Without delays, an alert that is missing when another has arrived is not due.
NO_DELAYS = """\
from rrdns.features.alerts import lifecycle, messages, service
messages.Conditions.after_seconds = lambda *_: 0.0
lifecycle.TOGETHER_SECONDS, service.EVALUATION_SECONDS = 0.0, 0.5
"""


class Site:
    """The programs. Only server1 uses `fragile_rspamd`, and accepts all mail without it."""

    def __init__(self, inside, root):
        self.inside, self.root = inside, root
        self.path, self.control = root / "rrdns.yaml", Control(root / "control.sock")
        self.fragile_rspamd = rspamd(inside, root / "fragile-rspamd", 11342)
        self.steady_rspamd = rspamd(inside, root / "steady-rspamd", 11332)
        self.nodes = {name: self._node(name) for name in NODES}
        self.sender, self.haproxy = self._sender(), self._haproxy()
        self.name_server = None
        self._configure_rrdns()

    def _node(self, name):
        milter = self.fragile_rspamd if name == "server1" else self.steady_rspamd
        settings = {"smtpd_milters": f"inet:{milter.endpoint}", "milter_default_action": "accept"}
        return postfix(self.inside, self.root / name, NODES[name], MASTER_CF, **settings)

    def _sender(self):
        routes = ", ".join(f"{mx}@customer.test=smtp:[{mx}.example.com]" for mx in MX_NAMES)
        settings = {
            "relay_transport": "smtp",
            "transport_maps": f"inline:{{ {routes} }}",
            "smtp_dns_support_level": "enabled",
            "smtp_connection_cache_on_demand": "no",
        }
        return postfix(self.inside, self.root / "sender", SENDER, **settings)

    def _haproxy(self):
        directory = self.root / "haproxy"
        directory.mkdir()
        packaged = Path("/etc/haproxy/haproxy.cfg").read_text()
        path = directory / "haproxy.cfg"
        path.write_text(packaged.replace("/run/haproxy", str(directory)) + HAPROXY_CFG)
        # -dW refuses a configuration with warnings.
        command = ["haproxy", "-db", "-dW", "-f", str(path)]
        return Daemon(self.inside, command, directory, f"{BALANCER}:25")

    def _configure_rrdns(self):
        config = yaml.safe_load((ROOT / "config/load-balancer.yaml").read_text())
        config |= yaml.safe_load(from_manual("/etc/rrdns/rrdns.yaml"))
        config["health"] |= {"interval": "1s", "damping": False}
        config["health"]["source"] = {"ipv4": NAME_SERVERS[0]}
        # EICAR would need ClamAV.
        config["health"]["transaction"] |= {"interval": "2s", "samples": ["gtube"]}
        for host in config["zones"]["example.com"]["hosts"].values():
            host["ttl"] = 1
        exempt = re.search(r"`(\[.*BALANCER\])`", PAGE.read_text())[1]
        config["limits"] = {"exempt": yaml.safe_load(exempt.replace("BALANCER", BALANCER))}
        config["server"] = {"control": str(self.control.path), "state_directory": None}
        config["alerts"] = {"command": ["/bin/sh", "-c", 'cat >> "$0"', str(self.root / "alerts")]}
        (self.root / "alerts").touch()
        self.path.write_text(yaml.safe_dump(config))

    def run(self, *words):
        return rrdns("-c", str(self.path), *words, prefix=self.inside.command())

    def ask_haproxy(self, command):
        with socket.socket(socket.AF_UNIX) as admin:
            admin.settimeout(DEADLINE_SECONDS)
            admin.connect(str(self.haproxy.directory / "admin.sock"))
            admin.sendall(f"{command}\n".encode())
            with admin.makefile() as reply:
                return reply.read()

    def backends(self):
        rows = csv.DictReader(self.ask_haproxy("show stat").splitlines())
        up = (row["addr"] for row in rows if row["status"].startswith("UP") and row["addr"])
        return {endpoint.removesuffix(":2525") for endpoint in up}

    def until_in_use(self, *nodes, balancer=True):
        """Wait until DNS has exactly these nodes, and the balancer with the same ones, if any."""
        direct = {NODES[name] for name in nodes}
        front = {BALANCER} if balancer else direct

        def has_settled():
            hosts = self.control.status()["hosts"]
            answers = [set(host["addresses"]) for host in hosts if not host["failopen"]]
            is_followed = not balancer or self.backends() == direct
            return answers == [front, front, direct, front] and is_followed

        wait_until(has_settled, DEADLINE_SECONDS, f"only {nodes} are in use")

    def pages(self):
        lines = (self.root / "alerts").read_text().split("\n")[:-1]
        labels = (alert["labels"] for line in lines for alert in json.loads(line)["alerts"])
        return {each["alertname"] for each in labels if each["severity"] == "page"}

    def deliver(self):
        """Send mail by the MX records and by each MX name; return the nodes that receive it."""
        subject = uuid.uuid4().hex
        recipients = [f"{user}@customer.test" for user in ("user", *MX_NAMES)] * 6
        with closing(smtplib.SMTP(local_hostname="client.example.net")) as client:
            client.sock = self.inside.open_socket(kind=socket.SOCK_STREAM)
            client.sock.settimeout(DEADLINE_SECONDS)
            client.sock.connect((SENDER, 25))
            client.getreply()
            for recipient in recipients:
                headers = f"From: a@example.net\r\nTo: {recipient}\r\nSubject: {subject}"
                client.sendmail("a@example.net", recipient, f"{headers}\r\n\r\nHello.\r\n")

        def counts():
            boxes = self.root.glob("server*/mail/mailbox")
            return {box.parents[1].name: box.read_text().count(subject) for box in boxes}

        wait_until(lambda: sum(counts().values()) == len(recipients), DEADLINE_SECONDS, "all mail")
        return {name for name, count in counts().items() if count}


@pytest.fixture
def site():
    for program in ("haproxy", "postfix", "rspamd", "unshare"):
        require_program(program)
    with ExitStack() as stack:
        inside = stack.enter_context(namespace(*NAME_SERVERS, BALANCER, SENDER, *NODES.values()))
        stack.enter_context(resolv_conf(inside, NAME_SERVERS[0]))
        # The daemons run as other users, who cannot enter pytest's directories.
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="rrdns-balancer-")))
        root.chmod(0o755)
        site = Site(inside, root)
        milters = (site.fragile_rspamd, site.steady_rspamd)
        for daemon in (*milters, *site.nodes.values(), site.sender, site.haproxy):
            stack.callback(daemon.kill)
            daemon.start()
        prefix = inside.command(*prelude(NO_DELAYS))
        site.name_server = stack.enter_context(serving(site.path, prefix=prefix))
        site.until_in_use(*NODES)
        line = "3 of 3 nodes up, filtering tested with GTUBE"
        wait_until(lambda: line in site.run("status", "--check").stdout, DEADLINE_SECONDS, line)
        yield site


def test_a_drained_or_unfiltered_node_gets_no_mail_by_any_name(site):
    assert site.deliver() == set(NODES)
    mail = "".join(box.read_text() for box in site.root.glob("server*/mail/mailbox"))
    assert set(re.findall(r"from sender.example.com \(\w+ \[(.+?)\]", mail)) == {SENDER}

    assert site.run("node", "drain", "server2", "--wait").returncode == 0
    site.until_in_use("server1", "server3")
    assert site.deliver() == {"server1", "server3"}
    assert site.run("node", "undrain", "server2", "--wait").returncode == 0

    site.fragile_rspamd.kill()
    site.until_in_use("server2", "server3")
    assert site.deliver() == {"server2", "server3"}
    site.fragile_rspamd.start()
    site.until_in_use(*NODES)

    command = re.search(r"`rrdns (node drain .*?)`", PAGE.read_text())[1]
    assert site.run(*shlex.split(command)).returncode == 0
    site.until_in_use(*NODES, balancer=False)


def test_mail_survives_a_dead_balancer_and_only_dead_nodes_count_as_failed(site):
    site.nodes["server1"].kill()
    site.until_in_use("server2", "server3")
    site.haproxy.kill()
    site.until_in_use("server2", "server3", balancer=False)
    assert site.deliver() <= {"server2", "server3"}
    wait_until(lambda: "RrdnsHostDegraded" in site.pages(), DEADLINE_SECONDS, "a page")
    summary = site.run("status", "--check").stdout
    assert "2 of 3 nodes up" in summary
    assert "most nodes" not in summary
    site.name_server.wait_for_output("host=mx1.example.com. family=ipv4 state=fallback")

    site.haproxy.start()
    site.until_in_use("server2", "server3")
    assert "RrdnsMostNodesDown" not in site.pages()
    site.nodes["server2"].kill()
    site.until_in_use("server3")
    wait_until(lambda: "RrdnsMostNodesDown" in site.pages(), DEADLINE_SECONDS, "a page")
    assert "most nodes have failed: 2 of 3" in site.run("status", "--check").stdout
    assert site.deliver() == {"server3"}


def test_the_balancer_keeps_a_node_that_greets_slowly(site):
    # Postfix waits this long for a silent resolver before it tries the next.
    slow = "-o smtpd_delay_reject=no -o smtpd_client_restrictions=sleep,5"
    node = site.nodes["server2"]
    node.kill()
    (master_cf,) = node.directory.rglob("master.cf")
    master_cf.write_text(master_cf.read_text().replace("=haproxy", f"=haproxy {slow}"))
    node.start()

    def has_passed_slowly():
        rows = csv.DictReader(site.ask_haproxy("show stat").splitlines())
        passed = (row for row in rows if row["check_status"].endswith("L7OK"))
        return any(int(row["check_duration"] or 0) > 4000 for row in passed)

    wait_until(has_passed_slowly, DEADLINE_SECONDS, "a slow check passes")
    site.until_in_use(*NODES)
