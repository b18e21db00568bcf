"""A real Prometheus scrapes real servers, and evaluates the dashboard queries and the rules."""

import json
import subprocess
import urllib.error
import urllib.parse
from pathlib import Path

import pytest
import yaml
from support.machines.ports import free_port
from support.machines.processes import background
from support.machines.programs import require_program
from support.servers.monitoring import EXPRESSIONS, PANELS
from support.servers.serving import configuration, fetch, nodes_at, rrdns, serving
from support.waiting import wait_until
from support.wire.asking import Dig

pytestmark = pytest.mark.slow

# The expected dashboard values for each server, with one of the two nodes down.
STATS = {
    "Working nodes": 1.0,
    "Nodes failing a health check": 1.0,
    "Drained nodes": 0.0,
    "Held-out nodes": 0.0,
    "Unchecked nodes": 0.0,
    "MX hosts failing open": 0.0,
    "Last reload": 1.0,
    "Server problems": 0.0,
}
EXAMPLE = Path(__file__).parents[2] / "config" / "delegated-names.yaml"
RULES = Path(__file__).parents[2] / "deploy" / "prometheus" / "rules.yml"


def test_prometheus_answers_about_leads_and_nodes(tmp_path: Path, port: int) -> None:
    prometheus = require_program("prometheus")
    http, silent, asked, smtp = free_port(), free_port(), free_port(), free_port("127.0.25.1")
    paths = []
    for name, own, pages in (("asked", port, http), ("silent", free_port(), silent)):
        directory = tmp_path / name
        directory.mkdir()
        paths.append(directory / "rrdns.yaml")
        # Use the recommended example configuration, with its nodes moved to loopback.
        config = yaml.safe_load(EXAMPLE.read_text().replace("role: secondary", "role: primary"))
        config = {key: config[key] for key in ("zones", "delegated") if key in config}
        config["nodes"] = {f"server{n}": {"primary": f"127.0.25.{n}"} for n in (1, 2)}
        config["health"] = {"port": smtp}
        config["server"] = {
            "listen": f"127.0.0.1:{own}",
            "http": f"127.0.0.1:{pages}",
            "control": f"{directory}/control.sock",
            "state_directory": None,
        }
        paths[-1].write_text(yaml.safe_dump(config))
    (tmp_path / "prometheus.yml").write_text(f"""\
global: {{scrape_interval: 500ms, scrape_timeout: 500ms}}
scrape_configs:
  - job_name: rrdns
    static_configs: [{{targets: ["127.0.0.1:{http}", "127.0.0.1:{silent}"]}}]
""")
    command = [
        prometheus,
        f"--config.file={tmp_path}/prometheus.yml",
        f"--storage.tsdb.path={tmp_path}/data",
        f"--web.listen-address=127.0.0.1:{asked}",
    ]

    def promql(question: str, label: str = "address", server: str = ".*") -> dict[str, float]:
        """Run a PromQL query; return its values keyed by one label."""
        question = question.replace("$__rate_interval", "1m").replace("$instance", server)
        query = urllib.parse.urlencode({"query": question})
        try:
            document = json.loads(fetch(f"http://127.0.0.1:{asked}/api/v1/query?{query}"))
        except (urllib.error.URLError, ConnectionError) as error:
            # Status 503 means that Prometheus is still starting; any other status is an error in
            # the query.
            if getattr(error, "code", 503) != 503:
                raise
            return {}
        return {
            sample["metric"].get(label, ""): float(sample["value"][1])
            for sample in document["data"]["result"]
        }

    dig = Dig("127.0.0.1", port)
    # server2 has no SMTP server at all.
    with (
        nodes_at({"server1": [f"127.0.25.1:{smtp}"]}, tmp_path),
        serving(paths[0]),
        serving(paths[1]),
        background(command, tmp_path / "prometheus.log"),
    ):
        for _ in range(7):
            assert dig.addresses("mx1.example.com") == {"127.0.25.1"}
        wait_until(
            lambda: promql('rrdns_host_leads_total{host=~"mx1.*"} > 0') == {"127.0.25.1": 7.0},
            20,
            "Prometheus knows who led",
        )
        wait_until(
            lambda: promql("count(rrdns_node_healthy == 0)") == {"": 2.0}, 20, "both are scraped"
        )
        assert promql("rrdns_node_in_rotation") == {"127.0.25.1": 1.0, "127.0.25.2": 0.0}
        assert promql('sum(rrdns_dns_requests_total{proto="udp", type="A"})') == {"": 7.0}
        assert promql('up{job="rrdns"}') == {"": 1.0}
        first, second = f"127.0.0.1:{http}", f"127.0.0.1:{silent}"
        for _, expression in EXPRESSIONS:
            # `promql` raises an exception if an expression is invalid.
            promql(expression)
        queries = {panel["title"]: panel["targets"][0]["expr"] for panel in PANELS}
        for title, expected in STATS.items():
            assert promql(queries[title], "instance") == {first: expected, second: expected}, title
        # No panel is empty, even for a server that has had no query.
        for title, query in [
            *queries.items(),
            ("alert", dict(EXPRESSIONS)["RrdnsNothingAnswered"]),
        ]:
            wait_until(lambda: promql(query, server=second), 20, title)  # noqa: B023

        assert rrdns("-c", str(paths[0]), "node", "down", "server1").returncode == 0
        wait_until(
            lambda: promql(queries["Working nodes"], "instance") == {first: 0.0, second: 1.0},
            20,
            "the drain on one server",
        )
        assert promql(queries["Drained nodes"], "instance") == {first: 1.0, second: 0.0}
        assert promql(queries["MX hosts failing open"], "instance") == {first: 4.0, second: 0.0}
        states = queries["Address state"]
        assert promql(states, server=first) == {"127.0.25.1": 4.0, "127.0.25.2": 0.0}
        assert promql(states, server=second) == {"127.0.25.1": 1.0, "127.0.25.2": 0.0}
        lint = subprocess.run(
            [require_program("promtool"), "check", "metrics"],
            input=fetch(f"http://127.0.0.1:{http}/metrics"),
            capture_output=True,
            text=True,
            check=False,
        )
        assert (lint.returncode, lint.stdout + lint.stderr) == (0, "")


def test_prometheus_pages_when_its_last_server_leaves_the_discovery(tmp_path, port) -> None:
    http, web = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
    path, targets = tmp_path / "rrdns.yaml", tmp_path / "targets.json"
    nodes = {"server1": "192.0.2.11"}
    path.write_text(
        configuration(listen=[f"127.0.0.1:{port}"], nodes=nodes, directory=tmp_path, http=http)
    )
    targets.write_text(json.dumps([{"targets": [http]}]))
    rules = yaml.safe_load(RULES.read_text())
    for group in rules["groups"]:
        group["interval"] = "500ms"
        group["rules"] = [each | {"for": "0s"} for each in group["rules"]]
    (tmp_path / "rules.yml").write_text(yaml.safe_dump(rules))
    (tmp_path / "prometheus.yml").write_text(f"""\
global: {{scrape_interval: 1s}}
rule_files: [rules.yml]
scrape_configs:
  - job_name: rrdns
    file_sd_configs: [{{files: [{targets.name}], refresh_interval: 1s}}]
""")
    command = [
        require_program("prometheus"),
        f"--config.file={tmp_path}/prometheus.yml",
        f"--storage.tsdb.path={tmp_path}/data",
        f"--web.listen-address={web}",
    ]

    def holds(question: str) -> bool:
        query = urllib.parse.urlencode({"query": question})
        return bool(json.loads(fetch(f"http://{web}/api/v1/query?{query}"))["data"]["result"])

    page = 'ALERTS{alertname="RrdnsAbsent", severity="page", alertstate="firing"}'
    with serving(path), background(command, tmp_path / "prometheus.log") as prometheus:
        prometheus.wait_for_output("Server is ready")
        wait_until(lambda: holds(f"rrdns_warnings == 0 unless on () {page}"), 60, "a scrape")
        targets.write_text("[]")
        wait_until(lambda: holds(page), 60, "the page")
