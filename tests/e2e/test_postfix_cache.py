"""A real Postfix with ten warm smtpd processes leaves DNS while its database is down."""

import json
import smtplib
import socketserver
import threading
import time
from contextlib import ExitStack, contextmanager

import pytest
from support.machines.ports import free_port
from support.servers.serving import configuration, fetch, serving
from support.smtp.postfix import HOST, postfix
from support.smtp.tls import issued
from support.waiting import DEADLINE_SECONDS, wait_until

SENDER, RECIPIENT = "rrdns@monitor.example.com", "probe@check.example.com"
PROCESSES = 10
SLOW_LOOKUP_SECONDS = 0.9
FOUND, DEAD, LOST = "OK yes", "TEMP the database is down", "NOTFOUND "
SETTINGS = """\
relay_domains = socketmap:inet:127.0.0.1:{port}:domains
parent_domain_matches_subdomains =
body_checks = regexp:{{{{/GTUBE-STANDARD/ REJECT}}}}
in_flow_delay = 0
notify_classes =
smtpd_client_connection_count_limit = 0
"""
TRANSACTION = f"sender: {SENDER}, recipient: {RECIPIENT}"
QUICK = "interval: 200ms, fast_interval: 100ms, damping: false"


class Lookups(socketserver.StreamRequestHandler):
    """Answers Postfix's socketmap requests, which are netstrings."""

    def handle(self):
        while length := b"".join(iter(lambda: self.rfile.read(1).strip(b":"), b"")):
            request = self.rfile.read(int(length) + 1)
            is_known = request == b"domains check.example.com,"
            if is_known and self.server.slow_lookups:
                time.sleep(SLOW_LOOKUP_SECONDS)
                self.server.slow_lookups -= 1
            reply = self.server.reply if is_known or self.server.reply == DEAD else LOST
            self.wfile.write(f"{len(reply)}:{reply},".encode())


@contextmanager
def database():
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Lookups) as server:
        server.daemon_threads, server.block_on_close, server.reply = True, False, FOUND
        server.slow_lookups = 0
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def replies(port, sender, processes):
    """Return the codes with which so many smtpd processes answer the check's own envelope."""
    with ExitStack() as stack:
        clients = [
            stack.enter_context(smtplib.SMTP("127.0.0.1", port, "a.test", DEADLINE_SECONDS))
            for _ in range(processes)
        ]
        for client in clients:
            client.ehlo()
        codes = [client.mail(sender)[0] for client in clients]
        return {
            client.rcpt(RECIPIENT)[0] if code == 250 else code
            for client, code in zip(clients, codes, strict=True)
        }


def outage(directory, health, sender, fault, *, out_seconds, back_seconds, slow_lookups=0):
    path, http = directory / "rrdns.yaml", free_port()

    def state():
        (node,) = json.loads(fetch(f"http://127.0.0.1:{http}/api/v1/status"))["nodes"]
        return node["state"], "rcpt" in node["tested"]

    with (
        database() as table,
        postfix(issued(HOST), SETTINGS.format(port=table.server_address[1])) as node,
    ):
        assert replies(node.plain, sender, PROCESSES) == {250}
        text = configuration(
            listen=[f"127.0.0.1:{free_port()}"],
            nodes={"filter1": "127.0.0.1"},
            directory=directory,
            http=f'"127.0.0.1:{http}"',
            health=f"port: {node.plain}, helo: ns1.example.com, {health}",
        )
        path.write_text(text)
        with serving(path):
            wait_until(lambda: state() == ("up", True), DEADLINE_SECONDS, "the node passes")
            table.slow_lookups = slow_lookups
            wait_until(lambda: not table.slow_lookups, DEADLINE_SECONDS, "the slow spell ends")
            table.reply = fault
            wait_until(
                lambda: state()[0] == "down", out_seconds, "the node is removed", pause_seconds=0.2
            )
            # The old processes still repeat their success, and new ones now cache the failure.
            assert replies(node.plain, sender, 2 * PROCESSES) == {
                250,
                451 if fault == DEAD else 554,
            }
            table.reply = FOUND
            wait_until(
                lambda: state() == ("up", True), back_seconds, "the node returns", pause_seconds=0.2
            )


@pytest.mark.parametrize(
    ("health", "sender", "fault"),
    [
        (f"transaction: {{interval: 200ms, {TRANSACTION}, samples: [gtube]}}", SENDER, DEAD),
        (f"check: rcpt, recipient: {RECIPIENT}", "", LOST),
    ],
    ids=["test messages", "rcpt"],
)
def test_the_checks_follow_the_database(tmp_path, health, sender, fault):
    limits = {"out_seconds": DEADLINE_SECONDS, "back_seconds": DEADLINE_SECONDS}
    outage(tmp_path, f"{QUICK}, {health}", sender, fault, **limits)


def test_a_lost_table_is_found_after_a_slow_database(tmp_path):
    health = f"{QUICK}, transaction: {{interval: 200ms, {TRANSACTION}, samples: [gtube]}}"
    limits = {"out_seconds": DEADLINE_SECONDS, "back_seconds": DEADLINE_SECONDS}
    outage(tmp_path, health, SENDER, LOST, **limits, slow_lookups=6)


@pytest.mark.slow
def test_the_default_intervals_give_the_documented_times(tmp_path):
    health = f"transaction: {{{TRANSACTION}, samples: [gtube]}}"
    outage(tmp_path, health, SENDER, DEAD, out_seconds=35, back_seconds=60)
