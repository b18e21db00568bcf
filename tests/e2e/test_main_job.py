"""The real server does its main job. This test needs no optional program, compiler or privilege."""

import socket
from pathlib import Path

import dns.message
import dns.query
from support.machines.ports import free_port
from support.servers.forking import NEW_PROCESS
from support.servers.serving import configuration, fetch, nodes_at, serving, start_node
from support.waiting import DEADLINE_SECONDS, wait_until
from support.wire.metrics_page import samples_of

NODES = {"server1": "127.0.55.1", "server2": "127.0.55.2", "server3": "127.0.55.3"}
# Check often, but let no node fail because the machine is slow.
HEALTH = (
    "interval: 200ms, fast_interval: 50ms,"
    " connect_timeout: 60s, banner_timeout: 60s, command_timeout: 60s"
)


def test_rotation_mx_failover_recovery_and_metrics(tmp_path: Path, port: int) -> None:
    path, smtp, http = tmp_path / "rrdns.yaml", free_port(NODES["server1"]), free_port()
    path.write_text(
        configuration(
            listen=[f"127.0.0.1:{port}"],
            nodes=NODES,
            directory=tmp_path,
            http=f'"127.0.0.1:{http}"',
            health=f"port: {smtp}, {HEALTH}",
        )
    )

    def ask(name, rrtype="A"):
        query = dns.message.make_query(name, rrtype)
        # Keep the records apart, in the order of the reply.
        reply = dns.query.udp(
            query, "127.0.0.1", DEADLINE_SECONDS, port, one_rr_per_rrset=True, sock=resolver
        )
        return [str(record) for [record] in reply.answer]

    def assert_state(*healthy):
        addresses = {NODES[name] for name in healthy}
        gauges = {name: float(name in healthy) for name in NODES}
        wait_until(lambda: scrape() == gauges, 60, f"only {healthy} are healthy in the metrics")
        for host in ("mx1.example.com", "mx2.example.com"):
            wait_until(lambda host=host: set(ask(host)) == addresses, 60, f"{addresses} for {host}")
            leads = [ask(host)[0] for _ in range(4 * len(addresses))]
            assert sorted(leads) == sorted([*addresses] * 4)

    def scrape():
        samples = samples_of("rrdns_node_healthy", fetch(f"http://127.0.0.1:{http}/metrics"))
        return {sample.labels["node"]: sample.value for sample in samples}

    places = {name: [f"{address}:{smtp}"] for name, address in NODES.items()}
    with (
        nodes_at(places, tmp_path) as nodes,
        serving(path, prefix=NEW_PROCESS),
        # Each thread of the server rotates by itself, and one socket always reaches the same one.
        socket.socket(type=socket.SOCK_DGRAM) as resolver,
    ):
        resolver.setblocking(False)
        assert sorted(ask("customer.test", "MX")) == ["10 mx1.example.com.", "20 mx2.example.com."]
        assert_state("server1", "server2", "server3")
        nodes["server2"].kill()
        assert_state("server1", "server3")
        nodes["server2"] = start_node(places["server2"], tmp_path / "again.log")
        assert_state("server1", "server2", "server3")
