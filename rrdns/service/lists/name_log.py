"""Writes the log lines that name domains."""

import logging
from collections.abc import Collection, Iterable, Sequence
from itertools import islice

from rrdns.model.names import Name, to_bare_text
from rrdns.service.lists.diff import MAX_NAMES

_log = logging.getLogger("rrdns.sources")

# About 1 KB, which syslog and container runtimes do not cut.
_NAMES_PER_LINE = 50


def warn_by_name(line: str, fields: Sequence[str], names: Collection[Name]) -> None:
    """Log a warning that names domains, with the limits of the other events."""
    more = max(len(names) - MAX_NAMES, 0)
    log_names(line, fields, islice(names, MAX_NAMES), more, logging.WARNING)


def log_names(
    line: str, fields: Sequence[str], some: Iterable[Name], more: int, level: int = logging.INFO
) -> None:
    """Log `line` with its fields for each group of names; `more` counts those left out."""
    names = sorted(map(to_bare_text, {*some}))
    for start in range(0, len(names), _NAMES_PER_LINE):
        end = start + _NAMES_PER_LINE
        rest = f" more={more}" if more and end >= len(names) else ""
        _log.log(level, line, *fields, ",".join(names[start:end]), rest)
