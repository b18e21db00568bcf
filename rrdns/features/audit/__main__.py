"""The survey as a process of its own, so that it never delays an answer of the server beside it.

The server writes pickles to the standard input: the terms, then pairs of what is expected and a
list of domains with that. Each domain is a line of JSON on the standard output.
"""

import asyncio
import json
import os
import pickle
import sys
import time
from collections.abc import Iterator
from contextlib import suppress

from rrdns.dns.client.resolver import CannotAskError
from rrdns.features.audit.codes import Finding
from rrdns.features.audit.report import entry
from rrdns.features.audit.survey import Subject, survey
from rrdns.model.names import Name

_NICENESS = 10
# Each write wakes the server, which then has less time for answers.
_TOGETHER_SECONDS = 1.0


def _subjects() -> Iterator[Subject]:
    while True:
        try:
            expected, domains = pickle.load(sys.stdin.buffer)  # noqa: S301 - from the server itself
        except EOFError:
            return
        for domain in domains:
            yield Subject(domain, expected)


class _Lines:
    """The lines for the server, which it gets together, once a second."""

    def __init__(self) -> None:
        self._waiting: list[str] = []
        self._told_at = time.monotonic()

    def add(self, domain: Name, findings: tuple[Finding, ...]) -> None:
        """Add a domain's line; raises OSError where the server has ended."""
        self._waiting.append(json.dumps(entry(domain, findings)) + "\n")
        if time.monotonic() - self._told_at > _TOGETHER_SECONDS:
            self.tell()

    def tell(self) -> None:
        """Write all lines that wait."""
        sys.stdout.write("".join(self._waiting))
        sys.stdout.flush()
        self._waiting.clear()
        self._told_at = time.monotonic()


def _give_way() -> None:
    """Run only while nobody else wants the core: even a nice process delays answers beside it."""
    with suppress(OSError):
        os.nice(_NICENESS)
    with suppress(AttributeError, OSError):
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))


def main() -> int:
    """Survey what the standard input has; returns the exit status."""
    _give_way()
    terms = pickle.load(sys.stdin.buffer)  # noqa: S301 - from the server itself
    lines = _Lines()
    try:
        asyncio.run(survey(_subjects(), terms, lines.add))
    except CannotAskError as error:
        sys.stderr.write(f"{error}\n")
        return 2
    except KeyboardInterrupt:
        return 130
    finally:
        lines.tell()
    return 0


if __name__ == "__main__":
    sys.exit(main())
