"""A server with config/minimal.yaml runs without the implementation of any feature."""

import os
import re
import signal
from pathlib import Path

import dns.message
import dns.query
from support.machines.ports import free_port
from support.machines.processes import Background
from support.servers.serving import fetch, nodes_at, serving
from support.waiting import wait_until

MINIMAL = Path(__file__).parents[2] / "config" / "minimal.yaml"
# Replace the example's node addresses, so that all health checks stay on loopback.
NODES = {"192.0.2.11": "127.0.0.11", "192.0.2.21": "127.0.0.21"}


def feature_modules(server: Background, *, except_for: set[str]) -> set[str]:
    """Return the feature modules that the server or its health-check process has imported."""
    names = re.findall(r"import 'rrdns\.features\.(\w+\.\w+)' #", server.output)
    assert "alerts.schema" in names, "Python no longer logs imports in this format"
    return {name for name in names if name.partition(".")[2] not in except_for}


def test_a_minimal_server_imports_only_the_values_and_keys_of_features(tmp_path: Path) -> None:
    dns_port, http_port, smtp_port = free_port(), free_port(), free_port()
    text = MINIMAL.read_text()
    for example, address in NODES.items():
        text = text.replace(example, address)
    path = tmp_path / "rrdns.yaml"
    path.write_text(f"""{text}
health: {{port: {smtp_port}}}
server:
  listen: 127.0.0.1:{dns_port}
  http: 127.0.0.1:{http_port}
  control: control.sock
  state_directory: state
""")
    nodes = {address: [f"{address}:{smtp_port}"] for address in NODES.values()}
    with nodes_at(nodes, tmp_path):
        # The second start reads the state files of the first.
        for _ in range(2):
            with serving(path, env={**os.environ, "PYTHONVERBOSE": "1"}) as server:
                for name, rrtype in (("mx1.example.com", "A"), ("example.com", "ANY")):
                    query = dns.message.make_query(name, rrtype, want_dnssec=True)
                    assert dns.query.tcp(query, "127.0.0.1", 20, dns_port).answer
                    assert dns.query.udp(query, "127.0.0.1", 20, dns_port).answer
                server.process.send_signal(signal.SIGHUP)
                wait_until(lambda: "event=reload" in server.output, 30, "a reload")
                assert feature_modules(server, except_for={"model", "schema"}) == set()

                for page in ("metrics", "api/v1/status", ""):
                    fetch(f"http://127.0.0.1:{http_port}/{page}")
                assert (
                    feature_modules(server, except_for={"model", "schema", "web", "routes"})
                    == set()
                )
                assert "import 'cryptography'" not in server.output
