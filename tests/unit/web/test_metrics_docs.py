"""Tests that docs/metrics.md lists exactly the existing metrics, labels, values and alerts."""

import re
from pathlib import Path

from prometheus_client import CollectorRegistry, ProcessCollector
from support.machines.gvisor import skip_in_gvisor

from rrdns.model.rrtypes import RCODE_MNEMONICS
from rrdns.model.targets import Family, Verdict
from rrdns.smtp.steps import PHASES
from rrdns.web.metric_family import TARGET
from rrdns.web.metrics import FAMILIES

ROOT = Path(__file__).parents[3]
PAGE = (ROOT / "docs/metrics.md").read_text()


def rows(heading: str) -> list[list[str]]:
    """Return the cells of the last table under a heading."""
    section = re.search(rf"^## {heading}\n(.*?)(?=^## |\Z)", PAGE, re.DOTALL | re.MULTILINE)
    assert section is not None
    lines = section[1].rpartition("|---|")[2].splitlines()[1:]
    table = [line for line in lines if line.startswith("|")]
    return [[cell.strip() for cell in line.strip("|").split("|")] for line in table]


def codes(cell: str) -> set[str]:
    return set(re.findall(r"`(\w+)`", cell))


def test_the_families_match_the_code_in_order() -> None:
    told = []
    for cell, labels, meaning in rows("Families"):
        assert meaning.endswith((".", ")"))
        name = cell.strip("`")
        kind = {"total": "counter", "info": "info"}.get(name.rpartition("_")[2], "gauge")
        words = labels.replace("target", ", ".join(TARGET)).split(", ") if labels else []
        told.append((name, kind, tuple(words)))
    assert told == [(family.name, family.kind, family.labels) for family in FAMILIES]


def test_the_metrics_of_the_process_are_listed() -> None:
    skip_in_gvisor("/proc/PID/limits")
    _, _, after = PAGE.partition("The usual metrics of a process")
    found = [
        f"{metric.name}_total" if metric.type == "counter" else metric.name
        for metric in ProcessCollector(registry=CollectorRegistry()).collect()
    ]
    assert codes(after.partition("\n")[0]) == set(found)


def test_the_label_values_match_the_code() -> None:
    section = PAGE.partition("## Values of labels")[2].partition("Reasons of")[0]
    told = {
        label: codes(values.partition(" (")[0] if label != "action" else values)
        for label, values in re.findall(r"^\| (\w+) \| (.*) \|$", section, re.MULTILINE)
        if label != "label"
    }
    assert told.pop("type") == {"other"}
    # The values of the label `code` are documented on another page of the manual.
    assert told.pop("code") == set()
    assert told == {
        "proto": {"udp", "tcp"},
        "family": {str(family) for family in Family},
        "rcode": set(RCODE_MNEMONICS.values()),
        "action": _counted(r'_counts\["(\w+)"\]', "rrdns/executor/rate_limit.py"),
        "state": {str(verdict) for verdict in Verdict if verdict is not Verdict.UNKNOWN},
        "vote": {"up", "down"},
        # Phase durations are measured only for the regular (fast) SMTP check, which sends no
        # message.
        "phase": {"connect", *PHASES.values()} - {"data", "message", "rset"},
    }


def test_the_drop_reasons_match_the_code() -> None:
    told = {cells[0].strip("`") for cells in rows("Values of labels")}
    sources = [str(path.relative_to(ROOT)) for path in (ROOT / "rrdns/server").glob("*.py*")]
    found = _counted(r'dropped\["(\w+)"', *sources)
    found |= _counted(r'dropped\["\w+" if .* else "(\w+)"', *sources)
    found |= _counted(r'^ +\("(\w+)", self\._drops', "rrdns/server/_loop.pyx")
    found |= _counted(r'cuts\["(\w+)"\]', *sources)
    assert told == found


def _counted(pattern: str, *sources: str) -> set[str]:
    texts = [(ROOT / source).read_text() for source in sources]
    return {word for text in texts for word in re.findall(pattern, text, re.MULTILINE)}
