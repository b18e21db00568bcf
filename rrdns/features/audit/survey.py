"""Many domains, one after the other, and the second look at what is bad."""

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
    """A domain to look at, and what it should have."""

    domain: Name
    expected: Expected


@dataclass(frozen=True, slots=True)
class Terms:
    """How the operator wants it done: whom to ask, and how fast.

    `more_resolvers` are asked in turn when the first one does not answer.
    """

    resolver: Endpoint
    per_second: float
    spf_include: Name | None = None
    second_look_seconds: float = SECOND_LOOK_SECONDS
    more_resolvers: tuple[Endpoint, ...] = ()


Result = Callable[[Name, tuple[Finding, ...]], None]


async def survey(subjects: Iterable[Subject], terms: Terms, on_result: Result) -> int:
    """Look at all subjects; `on_result` gets the findings of each domain once they are sure.

    Returns the number of questions that were asked. Raises CannotAskError.
    """
    asker = Asker(terms.resolver, terms.per_second, terms.more_resolvers)
    await asker.check()
    looker = Looker(asker)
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
    """Look at one domain; if anything is wrong, look again later and report what still is."""

    async def look() -> tuple[Finding, ...]:
        observed = await looker.look(subject.domain, subject.expected)
        return judge(subject.domain, subject.expected, observed, terms.spf_include)

    found = await look()
    # Where a mailbox is does not pass like a trouble of the network.
    if any(each.code is not Code.BYPASS for each in found):
        await asyncio.sleep(terms.second_look_seconds)
        found = confirmed(found, await look())
    on_result(subject.domain, found)
