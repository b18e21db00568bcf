"""Expands the Prometheus templates (`$labels`, `$value`) in the texts of alert rules."""

import re
from typing import Final

from rrdns.features.alerts.model import Labels

# Escapes a label for use between single quotes in a shell command.
ESCAPE_QUOTES: Final = r'''reReplaceAll "'" "'\"'\"'"'''
_TEMPLATE: Final = re.compile(
    r"\{\{ \$(?:labels\.(\w+)|value)(?: \| (\w+|" + re.escape(ESCAPE_QUOTES) + r"))? \}\}"
)
_UNITS: Final = (("d", 86_400), ("h", 3600), ("m", 60), ("s", 1))
_SCALES: Final = (("G", 1e9), ("M", 1e6), ("k", 1e3))


def written(text: str, labels: Labels, value: float) -> str:
    """Fill in a rule's template with these labels and this value, as Prometheus would."""
    label_values = dict(labels)

    def fill(found: re.Match[str]) -> str:
        if found[1] is not None:
            label = label_values.get(found[1], "")
            return label.replace("'", "'\"'\"'") if found[2] == ESCAPE_QUOTES else label
        if found[2] == "humanizeDuration":
            return _duration(value)
        return _scaled(value) if found[2] == "humanize" else f"{value:g}"

    return _TEMPLATE.sub(fill, text)


def _duration(value: float) -> str:
    words: list[str] = []
    rest = abs(int(value))
    for unit, size in _UNITS:
        count, rest = divmod(rest, size)
        if count or words:
            words.append(f"{count}{unit}")
    return ("-" if value < 0 else "") + (" ".join(words) or "0s")


def _scaled(value: float) -> str:
    for unit, size in _SCALES:
        if value >= size:
            return f"{value / size:.4g}{unit}"
    return f"{value:.4g}"
