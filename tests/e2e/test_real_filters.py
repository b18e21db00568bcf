"""Nodes with real Postfix and rspamd leave the answers when their filter fails, and return.

The nodes and rrdns take their settings from docs/filter-nodes.md.
"""

import json
import smtplib
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml
from support.machines.disks import Disk, disk
from support.machines.netns import Namespace, namespace
from support.machines.processes import background
from support.machines.programs import require_program
from support.servers.serving import configuration, rrdns, serving
from support.smtp.real_filters import Daemon, postfix, rspamd, shutdown_milter
from support.waiting import wait_until
from support.wire.asking import Dig

from bench.filters.programs import CUSTOMER_DOMAIN, from_manual
from tools.fences import ROOT

pytestmark = pytest.mark.slow

NAME_SERVER = "198.51.100.53"
NODES = {
    "healthy": "192.0.2.11",
    "fails-closed": "192.0.2.12",
    "fails-open": "192.0.2.13",
    "small-disk": "192.0.2.14",
    "after-queue": "192.0.2.15",
    "shuts-down": "192.0.2.16",
}
CONTENT_FILTER = "192.0.2.25"
DEADLINE_SECONDS = 60


@dataclass
class Cluster:
    inside: Namespace
    configuration: Path
    nodes: dict[str, Daemon]
    fragile_rspamd: Daemon
    content_filter: Daemon
    disk: Disk

    def status(self) -> dict[str, dict]:
        done = rrdns("-c", str(self.configuration), "status", "--json")
        return {entry["node"]: entry for entry in json.loads(done.stdout)["nodes"]}

    def wait_for_answer(self, *, without: tuple[str, ...] = ()) -> None:
        dig = Dig("127.0.0.1", prefix=self.inside.command())
        expected = {address for name, address in NODES.items() if name not in without}
        wait_until(
            lambda: dig.addresses("mx1.example.com") == expected,
            DEADLINE_SECONDS,
            f"mx1 has all nodes but {without}",
            pause_seconds=0.2,
        )

    def delivered(self) -> str:
        """Return the contents of all mailboxes."""
        return "".join(
            path.read_text() for path in sorted(self.configuration.parent.glob("*/mail/mailbox"))
        )


def write_configuration(directory: Path) -> Path:
    text = configuration(listen=["127.0.0.1:53"], nodes=NODES, directory=directory)
    settings = yaml.safe_load(text) | yaml.safe_load(from_manual("/etc/rrdns/rrdns.yaml"))
    settings["health"] |= {"interval": "1s", "source": {"ipv4": NAME_SERVER}}
    # EICAR would need ClamAV.
    settings["health"]["transaction"] |= {"interval": "1s", "samples": ["gtube"]}
    settings["nodes"]["after-queue"]["health"] = {
        "agent": {"port": 2599},
        "transaction": {"samples": []},
    }
    path = directory / "rrdns.yaml"
    path.write_text(yaml.safe_dump(settings))
    return path


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    for program in ("postfix", "rspamd", "dig", "unshare"):
        require_program(program)
    with ExitStack() as stack:
        inside = stack.enter_context(namespace(NAME_SERVER, CONTENT_FILTER, *NODES.values()))
        # The daemons run as other users, who cannot enter pytest's directories.
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="rrdns-filters-")))
        root.chmod(0o755)
        (root / "small-disk").mkdir()
        spool = stack.enter_context(disk(root / "small-disk/spool"))
        subprocess.run(["mount", "-o", "remount,size=2m", spool.path], check=True)

        steady = rspamd(inside, root / "steady-rspamd", 11332)
        fragile = rspamd(inside, root / "fragile-rspamd", 11342)
        shutdown = shutdown_milter(inside, root / "shutdown-milter", 11343, 11342)
        settings = {
            "healthy": {"smtpd_milters": f"inet:{steady.endpoint}"},
            "fails-closed": {"smtpd_milters": f"inet:{fragile.endpoint}"},
            # Like `milter_default_action = shutdown`, the default on Debian 13.
            "shuts-down": {"smtpd_milters": f"inet:{shutdown.endpoint} inet:{fragile.endpoint}"},
            "fails-open": {
                "smtpd_milters": f"inet:{fragile.endpoint}",
                "milter_default_action": "accept",
            },
            # Postfix would mail its postmaster about the full disk, if space is freed in time.
            "small-disk": {"smtpd_milters": f"inet:{steady.endpoint}", "notify_classes": ""},
            "after-queue": {"content_filter": f"smtp:[{CONTENT_FILTER}]:25"},
        }
        nodes = {
            name: postfix(inside, root / name, NODES[name], **settings[name]) for name in NODES
        }
        content_filter = postfix(inside, root / "filter", CONTENT_FILTER, **settings["healthy"])
        for daemon in (steady, fragile, shutdown, content_filter, *nodes.values()):
            stack.callback(daemon.kill)
            daemon.start()

        agent_command = inside.command(
            *(sys.executable, str(ROOT / "agent/rrdns-agent"), "--interval", "0.5"),
            *("--listen", NODES["after-queue"], "--config", str(root / "after-queue/etc")),
        )
        stack.enter_context(background(agent_command, root / "agent.log")).wait_for_output(
            "listening on"
        )
        path = write_configuration(root)
        stack.enter_context(serving(path, prefix=inside.command()))
        running = Cluster(inside, path, nodes, fragile, content_filter, spool)

        def is_fully_tested() -> bool:
            return all(
                ("agent" if name == "after-queue" else "gtube") in entry["tested"]
                for name, entry in running.status().items()
            )

        wait_until(is_fully_tested, DEADLINE_SECONDS, "every node has passed its checks")
        running.wait_for_answer()
        yield running


def failure(entry: dict) -> tuple:
    return entry["failed"], entry["last"]["result"], entry["last"]["code"]


def test_a_dead_filter_removes_nodes_that_defer_and_nodes_that_fail_open(cluster: Cluster) -> None:
    cluster.fragile_rspamd.kill()
    try:
        cluster.wait_for_answer(without=("fails-closed", "shuts-down", "fails-open"))
        status = cluster.status()
        assert failure(status["fails-closed"]) == (["transaction"], "refuses_mail", 451)
        assert status["shuts-down"]["last"]["code"] == 421
        assert failure(status["fails-open"]) == (["transaction"], "unfiltered", 250)
        wait_until(
            lambda: "postfix/discard" in cluster.nodes["fails-open"].log,
            DEADLINE_SECONDS,
            "the accepted sample is discarded",
        )
        assert "GTUBE" not in cluster.delivered()
    finally:
        cluster.fragile_rspamd.start()
    cluster.wait_for_answer()


def test_a_full_disk_removes_the_node(cluster: Cluster) -> None:
    cluster.disk.fill()
    try:
        cluster.wait_for_answer(without=("small-disk",))
        assert failure(cluster.status()["small-disk"]) == (["transaction"], "refuses_mail", 452)
    finally:
        cluster.disk.free()
    cluster.wait_for_answer()


def test_the_agent_reports_a_dead_after_queue_filter(cluster: Cluster) -> None:
    cluster.content_filter.kill()
    try:
        cluster.wait_for_answer(without=("after-queue",))
        entry = cluster.status()["after-queue"]
        assert (entry["failed"], entry["last"]["result"]) == (["agent"], "agent_down")
        assert CONTENT_FILTER in entry["last"]["text"]
    finally:
        cluster.content_filter.start()
    cluster.wait_for_answer()


def test_a_customers_message_reaches_the_mailbox_and_no_probe_does(cluster: Cluster) -> None:
    with closing(smtplib.SMTP(local_hostname="mail.sender.test")) as client:
        client.sock = cluster.inside.open_socket(kind=socket.SOCK_STREAM)
        client.sock.settimeout(DEADLINE_SECONDS)
        client.sock.connect((NODES["healthy"], 25))
        assert client.getreply()[0] == 220
        message = (
            f"From: ann@sender.test\r\nTo: bob@{CUSTOMER_DOMAIN}\r\nSubject: Lunch\r\n\r\nAt one?"
        )
        client.sendmail("ann@sender.test", f"bob@{CUSTOMER_DOMAIN}", message)
    wait_until(lambda: "At one?" in cluster.delivered(), DEADLINE_SECONDS, "the message arrives")
    recipients = [line for line in cluster.delivered().splitlines() if "Delivered-To:" in line]
    assert recipients == [f"Delivered-To: bob@{CUSTOMER_DOMAIN}"]
