"""Exceptions for operators: each says what is wrong, where, and what to do.

Malformed packets are values, not exceptions: answering a query raises nothing from this module.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum

from rrdns.model.texts import escaped


class Severity(StrEnum):
    """How much a finding in a configuration matters: only an error refuses it."""

    ERROR = "error"
    WARNING = "warning"
    INFO = "info"


@dataclass(frozen=True, slots=True, order=True)
class Problem:
    """One finding in an input file; `line` and `column` count from 1.

    `path` is the place in the configuration's own terms (``zones.example.com.hosts.mx1.ttl``),
    empty for a finding about the file's syntax.
    """

    file: str
    line: int
    column: int
    path: str
    message: str
    severity: Severity = Severity.ERROR

    def __str__(self) -> str:
        place = f"{self.path}: " if self.path else ""
        mark = "" if self.severity is Severity.ERROR else f"{self.severity}: "
        # A file may have anything in it, and this is for terminals.
        return escaped(f"{self.file}:{self.line}:{self.column}: {mark}{place}{self.message}")


class RrdnsError(Exception):
    """A fault that an operator has to mend; `str()` of it is the line to print."""


class ConfigError(RrdnsError):
    """A configuration is refused; `problems` has all of its problems, in the files' order."""

    def __init__(self, problems: Iterable[Problem]) -> None:
        self.problems = tuple(problems)
        super().__init__("\n".join(str(problem) for problem in self.problems))


class UnreadableError(RrdnsError):
    """The configuration, or a file that it names, cannot be read."""


class StartError(RrdnsError):
    """The server cannot start: a busy port, a missing directory, a missing privilege."""


class ControlError(RrdnsError):
    """The running server cannot be reached, or refused a request."""


class NotRunningError(ControlError):
    """No server runs, or it hangs."""


class RefusedError(ControlError):
    """The running server refused a request, and said why."""


class UnfitChangeError(RrdnsError):
    """A change of domains makes no sense with this configuration."""


class NoListError(RrdnsError):
    """There is no list that a request could change."""


class NotKeptError(RrdnsError):
    """A change could not be written down, so that it was not carried out."""
