"""Generates the Prometheus rules file and the table of alerts in docs/ from the alert rules."""

import re
import textwrap
from collections.abc import Iterator
from pathlib import Path

from rrdns.features.alerts.rules import RULES, Rule
from tools.packages import with_parts

ROOT = Path(__file__).parents[1]
FILE = ROOT / "deploy" / "prometheus" / "rules.yml"
PAGE = ROOT / "docs" / "metrics.md"
_WIDTH = 100
_HEAD = """\
# Alerts for rrdns. List this file under rule_files in prometheus.yml; name the scrape job rrdns.
# `make docs` generates this file from rrdns/features/alerts/rules.py.
#
#   promtool check rules rules.yml
#   promtool test rules *_test.yml
#
# Severity `page`: mail is or may soon be lost; act now. `ticket`: can wait for working hours.
# `runbook` is the path of a page in the rrdns manual.

groups:
  - name: rrdns
    rules:
"""


def text() -> str:
    """Return the text of the Prometheus rules file."""
    return _HEAD + "\n".join("".join(f"{line}\n" for line in _rule(rule)) for rule in RULES)


def _rule(rule: Rule) -> Iterator[str]:
    yield f"      - alert: {rule.name}"
    if rule.remark:
        yield f"        # {rule.remark}"
    yield from _value("        expr", rule.when)
    if rule.after != "0s":
        yield f"        for: {rule.after}"
    yield f"        labels: {{severity: {rule.severity}}}"
    yield "        annotations:"
    yield from _value("          summary", rule.summary, quote='"')
    yield from _value("          description", rule.description, quote='"')
    yield f"          runbook: docs/{rule.runbook}"


def _value(key: str, value: str, quote: str = "") -> Iterator[str]:
    """Yield a YAML value on one line, or as a folded block if it is long."""
    line = f"{key}: {quote}{value}{quote}"
    if len(line) <= _WIDTH:
        yield line
        return
    yield f"{key}: >-"
    indent = " " * (len(key) - len(key.lstrip()) + 2)
    yield from textwrap.wrap(
        value, _WIDTH, initial_indent=indent, subsequent_indent=indent,
        break_long_words=False, break_on_hyphens=False,
    )  # fmt: skip


def table() -> str:
    """Return the alerts as a Markdown table."""
    rows = [
        f"| {rule.name} | {rule.severity} | {rule.after} | {_plain(rule.summary)} |"
        f" [{rule.runbook.partition('.md')[0]}]({rule.runbook}) |"
        for rule in RULES
    ]
    head = "| alert | severity | after | what is wrong | what to do |\n|---|---|---|---|---|"
    return "\n".join([head, *rows])


def _plain(summary: str) -> str:
    """Return an alert's summary with each template variable replaced by its name."""
    text = re.sub(r"\{\{ \$labels\.(\w+) \}\}", r"`{\1}`", summary)
    return re.sub(r"\{\{ \$value[^}]*\}\}", "`{value}`", text)


def page() -> str:
    """Return `docs/metrics.md` with a current table of alerts."""
    return with_parts(PAGE.read_text(), {"alerts": table()})


if __name__ == "__main__":
    FILE.write_text(text())
    PAGE.write_text(page())
