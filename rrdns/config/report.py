"""Collects the errors and warnings of a configuration, each with its position in the file."""

from collections.abc import Iterable
from dataclasses import dataclass

from rrdns.config.document import Document, path_text
from rrdns.config.short_forms import WrittenPaths
from rrdns.model.errors import Problem, Severity


@dataclass(frozen=True, slots=True)
class Place:
    """A position for error messages; `path` is the YAML path, and empty in other files."""

    file: str
    line: int
    column: int
    path: str = ""

    def __str__(self) -> str:
        return f"{self.path} (line {self.line})" if self.path else f"{self.file}:{self.line}"


class Report:
    """Collects the problems found in a configuration.

    `unsure` holds the top-level sections from which an invalid value was dropped.

    Callers pass `needs`, the sections that a check depends on. If one of those sections is in
    `unsure`, the problem is not reported, because the dropped value may have caused it.
    """

    def __init__(self, document: Document, unsure: Iterable[str] = ()) -> None:
        self.document = document
        self.unsure = frozenset(unsure)
        if "delegated" in self.unsure:
            self.unsure |= {"zones"}
        self.written = WrittenPaths(document.tree)
        self.problems: list[Problem] = []

    def at(self, *path: str | int) -> Place:
        """Return the position of a YAML path, or of its longest prefix that exists."""
        line, column, known = self.document.locate(self.written(path))
        return Place(self.document.file, line, column, path_text(known))

    def at_key(self, *path: str | int) -> Place:
        """Return the file position of the last key in a YAML path, rather than of its value."""
        path = self.written(path)
        line, column = self.document.locate_key(path)
        return Place(self.document.file, line, column, path_text(path))

    def error(self, place: Place, message: str, *, needs: Iterable[str] = ()) -> None:
        """Add an error, unless an invalid value was dropped from one of the sections in `needs`."""
        self._add(place, message, Severity.ERROR, needs)

    def warning(self, place: Place, message: str, *, needs: Iterable[str] = ()) -> None:
        """Add a warning."""
        self._add(place, message, Severity.WARNING, needs)

    def info(self, place: Place, message: str) -> None:
        """Add an informational note."""
        self._add(place, message, Severity.INFO, ())

    def _add(self, place: Place, message: str, severity: Severity, needs: Iterable[str]) -> None:
        if self.unsure.isdisjoint(needs):
            self.problems.append(
                Problem(place.file, place.line, place.column, place.path, message, severity)
            )

    @property
    def failed(self) -> bool:
        """Whether any of the problems is an error."""
        return any(problem.severity is Severity.ERROR for problem in self.problems)

    def sorted(self) -> list[Problem]:
        """Return the problems sorted by file and line, with the configuration file first."""
        order = {self.document.file: 0}
        for problem in self.problems:
            order.setdefault(problem.file, len(order))
        # Remove duplicates: a problem in the shared settings of `delegated` is reported once per
        # host.
        return sorted(dict.fromkeys(self.problems), key=lambda p: (order[p.file], p.line, p.column))
