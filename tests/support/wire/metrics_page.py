"""Renders or parses Prometheus metrics, and extracts the values of one metric."""

import re
from collections.abc import Iterator

from prometheus_client.parser import text_string_to_metric_families
from prometheus_client.samples import Sample

from rrdns.status.view import View
from rrdns.web.exposition import Exposition


def page(view: View, accept: str = "") -> str:
    _, slices = Exposition().render(view, accept)
    return b"".join(slices).decode()


def samples(view: View, name: str) -> dict[str, float]:
    """Return the values of a metric by the text of their labels, sorted by name."""
    found = {}
    for line in page(view).splitlines():
        if match := re.fullmatch(re.escape(name) + r"(?:{(.*)})? (\S+)", line):
            labels = match[1] or ""
            assert labels not in found
            found[labels] = float(match[2])
    return found


def samples_of(name: str, text: str) -> Iterator[Sample]:
    """Yield one metric's samples; only its lines are parsed, because the parser is slow."""
    lines = "".join(line for line in text.splitlines(keepends=True) if line.startswith(name))
    for family in text_string_to_metric_families(lines):
        yield from (sample for sample in family.samples if sample.name == name)
