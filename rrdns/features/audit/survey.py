"""Audits many domains concurrently, and rechecks those with findings after a delay."""

import asyncio
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import NamedTuple

from rrdns.dns.client.resolver import DnsClient
from rrdns.features.audit.codes import Code, Finding
from rrdns.features.audit.expected import Expected
from rrdns.features.audit.findings import judge
from rrdns.features.audit.queries import DomainInspector
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import Name

RECHECK_SECONDS = 60.0


class Subject(NamedTuple):
    """A domain to audit, with its expected records."""

    domain: Name
    expected: Expected


@dataclass(frozen=True, slots=True)
class SurveySettings:
    """The settings of an audit run, such as the resolver and the query rate.

    `more_resolvers` are tried in turn if the first one does not respond.
    """

    resolver: Endpoint
    per_second: float
    spf_include: Name | None = None
    recheck_seconds: float = RECHECK_SECONDS
    more_resolvers: tuple[Endpoint, ...] = ()


Result = Callable[[Name, tuple[Finding, ...]], None]


async def survey(subjects: Iterable[Subject], terms: SurveySettings, on_result: Result) -> int:
    """Audit all subjects, calling `on_result` with each domain's confirmed findings.

    Returns the number of DNS queries sent. Raises ResolverUnavailableError.
    """
    dns_client = DnsClient(terms.resolver, terms.per_second, terms.more_resolvers)
    await dns_client.check()
    inspector = DomainInspector(dns_client, terms.spf_include)
    try:
        async with asyncio.TaskGroup() as group:
            for subject in subjects:
                await dns_client.ready_for_more()
                group.create_task(_examine(subject, inspector, terms, on_result))
    except ExceptionGroup as errors:
        raise errors.exceptions[0] from None
    finally:
        await inspector.close()
    return dns_client.asked


async def _examine(
    subject: Subject, inspector: DomainInspector, terms: SurveySettings, on_result: Result
) -> None:
    """Audit one domain repeatedly, until each of its findings has been seen before.

    A finding that is new at a recheck is rechecked too. Otherwise one failed lookup would hide a
    lasting problem, because the two results have nothing in common.
    """
    # BYPASS (senders can reach the mailbox provider directly) is never transient.
    seen = {Code.BYPASS}
    while True:
        observed = await inspector.inspect(subject.domain, subject.expected)
        findings = judge(subject.domain, subject.expected, observed, terms.spf_include)
        codes = {finding.code for finding in findings}
        if codes <= seen:
            break
        seen |= codes
        await asyncio.sleep(terms.recheck_seconds)
    on_result(subject.domain, findings)
