"""Collects the PromQL expressions of the shipped dashboard and alert rules."""

import json
from collections.abc import Iterator
from pathlib import Path

import yaml

DEPLOY = Path(__file__).parents[3] / "deploy"
PROMETHEUS = DEPLOY / "prometheus"
# The promtool test cases of all alerts, with numbers loaded as strings.
ALERT_CASES = [
    case
    for path in sorted(PROMETHEUS.glob("*_test.yml"))
    for case in yaml.load(path.read_text(), yaml.CBaseLoader)["tests"]
]
DASHBOARD = DEPLOY / "grafana" / "dashboards" / "rrdns.json"
# All dashboard panels, including those nested in collapsed rows.
PANELS = [
    panel
    for top in json.loads(DASHBOARD.read_text())["panels"]
    for panel in (top["panels"] if top["type"] == "row" else [top])
]


def expressions() -> Iterator[tuple[str, str]]:
    """Yield the title and PromQL of every panel and every alert."""
    for panel in PANELS:
        for target in panel["targets"]:
            yield panel["title"], target["expr"]
    for group in yaml.load((PROMETHEUS / "rules.yml").read_text(), yaml.CSafeLoader)["groups"]:
        for rule in group["rules"]:
            yield rule["alert"], rule["expr"]


EXPRESSIONS = tuple(expressions())
