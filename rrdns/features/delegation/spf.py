"""Finds public SPF records that authorize a node only while it is in rotation."""

import asyncio
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import cache

from rrdns.config.spf_advice import SpfRecords
from rrdns.dns.client.replies import ParsedReply, records
from rrdns.features.audit.codes import shown
from rrdns.features.delegation.report import Code, Finding, SkippedCheck
from rrdns.features.delegation.zone_servers import ZoneServers, ancestors, is_conclusive
from rrdns.model import spf
from rrdns.model.errors import Severity
from rrdns.model.names import Name, is_below, labels
from rrdns.model.rrtypes import CNAME, A

_REMEDY = "List the nodes' addresses in that record, with ip4: and ip6:."


async def check_spf(
    zones: ZoneServers, hosts: Mapping[Name, Collection[str]], *more_domains: Name
) -> list[Finding | SkippedCheck]:
    """Check the SPF records at and above the MX names and at `more_domains`, with their includes.

    `hosts` has the addresses of each health-checked name. Raises ResolverUnavailableError.
    """
    above = (name for host in hosts for name in (host, *ancestors(host)) if len(labels(name)) > 1)
    domains = list(dict.fromkeys((*more_domains, *above)))
    failed: list[Name] = []
    loop = asyncio.get_running_loop()

    async def query(name: Name, rrtype: int) -> ParsedReply:
        is_own = any(is_below(name, domain) for domain in domains)
        reply = await zones.query(name, rrtype) if is_own else None
        reply = reply or await zones.dns_client.query(name, rrtype)
        if reply is None or not is_conclusive(reply):
            failed.append(name)
        return reply or ParsedReply(0, (), ())

    # The evaluation is shared with check-config and is synchronous, so it runs in a thread.
    @cache
    def lookup(name: Name, rrtype: int) -> ParsedReply:
        return asyncio.run_coroutine_threadsafe(query(name, rrtype), loop).result()

    findings = await asyncio.to_thread(list, _findings(_published(lookup, hosts), domains))
    texts = (f"the SPF check cannot look up {shown(name)}" for name in dict.fromkeys(failed))
    return [*findings, *(SkippedCheck("", text) for text in texts)]


def _published(
    lookup: Callable[[Name, int], ParsedReply], hosts: Mapping[Name, Collection[str]]
) -> SpfRecords:
    def rotating(name: Name) -> Collection[str]:
        if name and name not in hosts and (aliases := records(lookup(name, A), CNAME)):
            name = aliases[-1][0]
        return hosts.get(name, ())

    def rdatas(name: Name, rrtype: int) -> list[bytes]:
        return [rdata for rdata, _ in records(lookup(name, rrtype), rrtype)] if name else []

    return SpfRecords(rdatas, rotating)


def _findings(published: SpfRecords, domains: list[Name]) -> Iterator[Finding]:
    owners = list(domains)
    for owner in owners:
        for record in published.spf_records(owner):
            if term := published.unstable_term(record, owner):
                text = (
                    f"`{term}` in its SPF record covers only the nodes that rrdns returns, so mail"
                    " from a drained or failed node fails SPF"
                )
                yield Finding(Code.SPF_ROTATION, shown(owner), text, _REMEDY, Severity.WARNING)
            for each in spf.mechanisms(record, owner):
                is_new = each.name not in owners and len(owners) < len(domains) + spf.MAX_LOOKUPS
                if each.kind == "include" and each.passes and is_new:
                    owners.append(each.name)
