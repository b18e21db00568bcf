"""Runs the audit in a separate process, so that it never delays the server's DNS responses.

The server writes pickles to stdin: first the `SurveySettings`, then pairs of `Expected` and a list
of domains. The result for each domain is one line of JSON on stdout.
"""

import asyncio
import json
import os
import pickle
import sys
import time
from collections.abc import Iterator
from contextlib import suppress

from rrdns.dns.client.resolver import ResolverUnavailableError
from rrdns.features.audit.codes import Finding
from rrdns.features.audit.report import entry
from rrdns.features.audit.survey import Subject, survey
from rrdns.model.names import Name

_NICENESS = 10
# Results are written in batches, because each write wakes the server process and takes CPU time
# from answering queries.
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
    """Buffers result lines and writes them to the server about once a second."""

    def __init__(self) -> None:
        self._waiting: list[str] = []
        self._flushed_at = time.monotonic()

    def add(self, domain: Name, findings: tuple[Finding, ...]) -> None:
        """Buffer one domain's result; raises OSError if the server has exited."""
        self._waiting.append(json.dumps(entry(domain, findings)) + "\n")
        if time.monotonic() - self._flushed_at > _TOGETHER_SECONDS:
            self.flush()

    def flush(self) -> None:
        """Write the buffered lines to stdout."""
        sys.stdout.write("".join(self._waiting))
        sys.stdout.flush()
        self._waiting.clear()
        self._flushed_at = time.monotonic()


def _use_idle_priority() -> None:
    """Use only idle CPU time: even a niced process delays the server's responses."""
    with suppress(OSError):
        os.nice(_NICENESS)
    with suppress(AttributeError, OSError):
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))


def main() -> int:
    """Audit the domains given on stdin, and return the exit status."""
    _use_idle_priority()
    terms = pickle.load(sys.stdin.buffer)  # noqa: S301 - from the server itself
    lines = _Lines()
    try:
        asyncio.run(survey(_subjects(), terms, lines.add))
    except ResolverUnavailableError as error:
        sys.stderr.write(f"{error}\n")
        return 2
    except KeyboardInterrupt:
        return 130
    finally:
        lines.flush()
    return 0


if __name__ == "__main__":
    sys.exit(main())
