"""Background audits: once a day, every filtered domain is looked up in the public DNS.

A subprocess (`survey`) sends the queries. This component passes it the domains and keeps the last
complete report.
"""

import asyncio
import contextlib
import json
import logging
import pickle
import sys
import time
from asyncio.subprocess import PIPE
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain, groupby, islice
from pathlib import Path
from typing import TYPE_CHECKING, cast

from rrdns.config.files.reading import read_bytes
from rrdns.features.audit.model import AUDIT, AuditSettings
from rrdns.features.audit.store import AuditFile
from rrdns.features.audit.web import Audit, metrics
from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import Problem
from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.service.component import Component
from rrdns.service.features import Context
from rrdns.service.publisher import Publisher
from rrdns.store.saver import Saver
from rrdns.web.feature_status import FeatureStatus

if TYPE_CHECKING:
    from rrdns.features.audit.expected import Expected
    from rrdns.features.audit.input_files import Exceptions
    from rrdns.features.audit.report import Collector, Report
    from rrdns.features.audit.survey import SurveySettings

_log = logging.getLogger("rrdns.audit")

_SURVEY = (sys.executable, "-P", "-m", "rrdns.features.audit")
# The minimum delay before an audit, because a server that has just started may soon be restarted
# again.
_FIRST_SECONDS = 60.0
_RETRY_SECONDS = 600.0
_DOMAINS_AT_ONCE = 1000
_LINE_BYTES = 1 << 20


def create(context: Context) -> "Audits":
    """Return the feature's component."""
    return Audits(context.publisher, lambda: context.state_directory.file(AuditFile))


class Audits(Component):
    """Audits all filtered domains periodically, if `audit.resolver` is set."""

    def __init__(self, publisher: Publisher, file: Callable[[], AuditFile | None]) -> None:
        self._report: Report | None = None
        self._publisher = publisher
        self._open_file = file
        self._saver: Saver[Report] | None = None
        self._collector: Collector | None = None
        self._settings = AUDIT.of(publisher.config)
        self._changed = asyncio.Event()

    @property
    def audit(self) -> Audit:
        """The audit state for the HTTP endpoints; any thread may read it."""
        collector = self._collector
        done = None if collector is None else collector.done
        return Audit(self._settings.resolver is not None, self._report, done)

    async def start(self, stack: contextlib.AsyncExitStack) -> None:
        """Load the last audit, and start the next one when it is due."""
        file = self._open_file()
        if file is not None:
            if self._settings.resolver is not None:
                self._report = await asyncio.to_thread(file.load)
            self._saver = Saver(file.path, lambda: cast("Report", self._report), file.save)
            self._saver.start(stack)
        running = asyncio.create_task(self._run(), name="audit")

        async def stop() -> None:
            running.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await running

        stack.push_async_callback(stop)

    def status(self) -> FeatureStatus:
        """Return the metrics of the last audit."""
        return FeatureStatus(metrics=metrics(self._report))

    def adopt(self, config: Config) -> None:
        """Apply a new configuration; a running audit finishes with the old settings."""
        if AUDIT.of(config) != self._settings:
            self._settings = AUDIT.of(config)
            self._changed.set()

    async def _run(self) -> None:
        retry = False
        while True:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(_RETRY_SECONDS if retry else self._wait_seconds()):
                    await self._changed.wait()
                self._changed.clear()
                continue
            if self._settings.resolver is not None:
                try:
                    retry = not await self._audit(self._settings.resolver)
                except Exception:
                    _log.exception("event=audit_failed")
                    retry = True

    def _wait_seconds(self) -> float | None:
        """Return the time until the next audit, None if there are no audits."""
        if self._settings.resolver is None:
            return None
        last_at = float("-inf") if self._report is None else self._report.started_at
        return max(last_at + self._settings.interval_seconds - time.time(), _FIRST_SECONDS)

    # --- running one audit ------------------------------------------------------------------------

    async def _audit(self, resolver: Endpoint) -> bool:
        """Audit all domains; return False if the audit could not be completed."""
        from rrdns.features.audit.report import Collector, allowed

        self._collector = collector = Collector(time.time())
        process = await asyncio.create_subprocess_exec(
            *_SURVEY,
            stdin=PIPE,
            stdout=PIPE,
            stderr=PIPE,
            limit=_LINE_BYTES,
        )
        # The streams are not None, because the process was started with pipes.
        stdin = cast("asyncio.StreamWriter", process.stdin)
        stdout = cast("asyncio.StreamReader", process.stdout)
        stderr = cast("asyncio.StreamReader", process.stderr)
        feeding = asyncio.create_task(self._feed(stdin, resolver), name="audit-feed")
        try:
            exceptions = await asyncio.to_thread(self._exceptions)
            async for line in stdout:
                collector.add(allowed(exceptions, json.loads(line)))
            error_output = (await stderr.read()).decode(errors="replace").strip()
            status = await process.wait()
            if feeding.done():
                feeding.result()
        finally:
            self._collector = None
            feeding.cancel()
            if process.returncode is None:
                process.kill()
                await process.wait()
        if status != 0:
            _log.error(
                "event=audit_failed status=%d domains=%d: %s", status, collector.done, error_output
            )
            return False
        self._report = report = collector.report(time.time())
        if self._saver is not None:
            self._saver.note_change()
        _log.info(
            "event=audited domains=%d with_findings=%d",
            report.domains,
            report.domains_with_findings,
        )
        return True

    async def _feed(self, stdin: asyncio.StreamWriter, resolver: Endpoint) -> None:
        """Send the domains to the audit subprocess, which reads them as fast as it audits them."""
        terms = _terms(resolver, self._settings)
        with contextlib.suppress(ConnectionError), contextlib.closing(stdin):
            stdin.write(pickle.dumps(terms))
            for piece in await asyncio.to_thread(self._subjects):
                stdin.write(pickle.dumps(piece))
                await stdin.drain()

    def _subjects(self) -> "Iterator[tuple[Expected, Sequence[Name]]]":
        """Return all domains in batches, with their expected records."""
        from rrdns.features.audit.expected import expected, expected_of_zones

        config = self._publisher.config
        wanted = {name: expected(config, profile) for name, profile in config.profiles.items()}
        default = next(iter(wanted.values()), None) or expected(config, None)
        listed = _listed(self._settings.domains_file, config.profiles)
        subjects = chain(
            ((domain, wanted[profile.name]) for domain, profile in config.domains.items()),
            expected_of_zones(config, wanted),
            ((domain, wanted.get(name or "", default)) for domain, name in listed.items()),
        )
        return _in_pieces(subjects)

    def _exceptions(self) -> "Exceptions":
        from rrdns.features.audit.input_files import read_exceptions

        file = self._settings.exceptions_file
        # A missing exceptions file is not an error.
        data = _file_bytes(file if file is not None and Path(file).exists() else None)
        exceptions, problems = read_exceptions(data, file or "")
        _log_problems(problems)
        return exceptions


def _terms(resolver: Endpoint, settings: AuditSettings) -> "SurveySettings":
    # Imported late, because most servers run no audits.
    from rrdns.features.audit.survey import SurveySettings

    return SurveySettings(resolver, settings.queries_per_second, settings.spf_include)


def _in_pieces(
    subjects: "Iterable[tuple[Name, Expected]]",
) -> "Iterator[tuple[Expected, Sequence[Name]]]":
    subjects = iter(subjects)
    while piece := list(islice(subjects, _DOMAINS_AT_ONCE)):
        for wanted, group in groupby(piece, key=lambda subject: subject[1]):
            yield wanted, [domain for domain, _ in group]


def _listed(file: str | None, profiles: Collection[str]) -> Mapping[Name, str | None]:
    from rrdns.features.audit.input_files import read_domains

    domains, problems = read_domains(_file_bytes(file), file or "", profiles)
    _log_problems(problems)
    return domains


def _file_bytes(file: str | None) -> bytes:
    """Return the file's contents, or empty bytes if it cannot be read."""
    if file is None:
        return b""
    try:
        return read_bytes(file)
    except OSError as error:
        _log.warning("event=audit_file_unread file=%s: %s", file, error)
        return b""


def _log_problems(problems: Iterable[Problem]) -> None:
    for problem in problems:
        _log.warning("event=audit_file %s", problem)
