"""Audits many domains concurrently, and rechecks those with findings after a delay."""

import asyncio
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import NamedTuple

from rrdns.dns.client.resolver import Asker
from rrdns.features.audit.codes import Code, Finding
from rrdns.features.audit.expected import Expected
from rrdns.features.audit.findings import judge
from rrdns.features.audit.queries import Looker
from rrdns.features.audit.report import confirmed
from rrdns.model.names import Name
from rrdns.model.settings import Endpoint

SECOND_LOOK_SECONDS = 60.0


class Subject(NamedTuple):
    """A domain to audit, with its expected records."""

    domain: Name
    expected: Expected


@dataclass(frozen=True, slots=True)
class Terms:
    """The settings of an audit run, such as the resolver and the query rate.

    `more_resolvers` are tried in turn if the first one does not respond.
    """

    resolver: Endpoint
    per_second: float
    spf_include: Name | None = None
    second_look_seconds: float = SECOND_LOOK_SECONDS
    more_resolvers: tuple[Endpoint, ...] = ()


Result = Callable[[Name, tuple[Finding, ...]], None]


async def survey(subjects: Iterable[Subject], terms: Terms, on_result: Result) -> int:
    """Audit all subjects, calling `on_result` with each domain's confirmed findings.

    Returns the number of DNS queries sent. Raises CannotAskError.
    """
    asker = Asker(terms.resolver, terms.per_second, terms.more_resolvers)
    await asker.check()
    looker = Looker(asker, terms.spf_include)
    try:
        async with asyncio.TaskGroup() as group:
            for subject in subjects:
                await asker.ready_for_more()
                group.create_task(_examine(subject, looker, terms, on_result))
    except ExceptionGroup as errors:
        raise errors.exceptions[0] from None
    finally:
        await looker.close()
    return asker.asked


async def _examine(subject: Subject, looker: Looker, terms: Terms, on_result: Result) -> None:
    """Audit one domain; if it has findings, recheck later and report those that persist."""

    async def look() -> tuple[Finding, ...]:
        observed = await looker.look(subject.domain, subject.expected)
        return judge(subject.domain, subject.expected, observed, terms.spf_include)

    findings = await look()
    # A BYPASS finding (senders can reach the mailbox provider directly) is never transient, so it
    # needs no recheck.
    if any(each.code is not Code.BYPASS for each in findings):
        await asyncio.sleep(terms.second_look_seconds)
        findings = confirmed(findings, await look())
    on_result(subject.domain, findings)
