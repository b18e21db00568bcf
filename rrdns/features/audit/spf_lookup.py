"""Resolves a domain's SPF record and its includes, as a receiving mail server would."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from functools import partial
from ipaddress import ip_address

from rrdns.dns.client.resolver import DnsClient, SharedCache
from rrdns.features.audit.codes import shown
from rrdns.features.audit.observed import SpfRecord
from rrdns.model.names import Name
from rrdns.model.rrtypes import AAAA, MX, TXT, A
from rrdns.model.spf import (
    MAX_LOOKUPS,
    MAX_VOID_LOOKUPS,
    Mechanism,
    Network,
    Term,
    allowed,
    meant_as_spf,
    mechanisms,
    read_spf,
    spf_records,
    without,
)


class SpfReader:
    """Reads SPF records, caching the includes that many domains share."""

    def __init__(self, dns_client: DnsClient, include: Name | None = None) -> None:
        self._include = include
        self._dns_client = dns_client
        self._texts = SharedCache(dns_client.texts)
        self._rdatas = SharedCache[tuple[Name, int], tuple[bytes, ...] | None](
            lambda question: dns_client.rdatas(*question)
        )

    async def read(
        self, domain: Name, exchanges: int, rotating: Collection[Name] = ()
    ) -> SpfRecord | None:
        """Return a domain's SPF policy, or None; `exchanges` is its number of MX records.

        `rotating` are our health-checked hosts. Their addresses change on failover, so SPF terms
        that name them are skipped.
        """
        published = await self._dns_client.texts(domain) or ()
        own = spf_records(published) or meant_as_spf(published)
        if not own:
            return None
        asked, passing, passes_all, mistakes = await self._follow_includes(own, domain)
        mistakes += await self._miscounts(asked, domain, exchanges)
        names = frozenset(each.name for each in asked if each.passes and each.rrtype == TXT)
        spf = SpfRecord(" and ".join(own), names, lookups=len(asked), passes_all=passes_all)
        if mistakes:
            return replace(spf, mistake=mistakes[0])
        if self._include in names:
            return replace(spf, blocks_ours=await self._blocking_term(passing, rotating))
        return replace(spf, allows_ours=await self._allows_ours(own[0], domain, rotating))

    async def _follow_includes(
        self, own: Sequence[str], domain: Name
    ) -> tuple[list[Term], list[tuple[Name, str]], str, list[str]]:
        """Follow the includes and redirects of a domain's `own` records, up to the lookup limit.

        Returns the terms that need a lookup, the records that can yield a pass with their owners,
        the term that lets anyone send (or ""), and the mistakes.
        """
        mistakes, passes_all = [], ""
        if len(own) > 1:
            mistakes.append(f"there are {len(own)} records; put all their terms into one")
        asked: list[Term] = []
        # A work list that grows as includes are found. Each item holds the owner, its record, and
        # whether that record can yield a pass. The last field is the term in the domain's own
        # record that led here.
        waiting = [(domain, each, True, "") for each in own]
        for owner, record, passes, way in waiting:
            spf = read_spf(record, owner)
            if passes and spf.passes_all:
                passes_all = passes_all or way or spf.passes_all
            if spf.mistake:
                place = "" if owner == domain else f"in the record of {shown(owner)}, "
                mistakes.append(place + spf.mistake)
            for term in spf.terms[: MAX_LOOKUPS + 1 - len(asked)]:
                leads_on = term.rrtype == TXT and term.name
                texts = await self._texts.get(term.name) if leads_on else None
                name = b"" if term.rrtype == TXT and texts is None else term.name
                asked.append(term._replace(name=name, passes=passes and term.passes))
                if texts is None:
                    continue
                below = spf_records(texts)
                if len(below) == 1:
                    waiting.append((name, below[0], asked[-1].passes, way or term.written))
                else:
                    mistakes.append(f"{term.written!r} leads to {len(below) or 'no'} SPF records")
        if len(asked) > MAX_LOOKUPS:
            mistakes.append(
                f"it needs more than {MAX_LOOKUPS} DNS lookups; remove what is not used"
            )
        passing = [(owner, record) for owner, record, passes, _ in waiting if passes]
        return asked, passing, passes_all, mistakes

    async def _blocking_term(
        self, records: Sequence[tuple[Name, str]], rotating: Collection[Name]
    ) -> str:
        """Return a term, such as `-ip4:`, that denies one of our addresses before our include.

        `records` are the domain's own record and those that it includes, each with its owner.
        """
        denying = [
            (owner, term)
            for owner, record in records
            for term in mechanisms(record, owner)
            if not term.passes and term.kind != "all"
        ]
        if self._include is None or not denying:
            return ""
        evaluation = partial(_Evaluation, self._texts, self._rdatas, rotating)
        domain, record = records[0]
        denied = without(
            await evaluation().included(self._include), await evaluation().allowed(record, domain)
        )
        for owner, term in denying:
            if without(denied, await evaluation().matched(term)) != denied:
                place = "" if owner == domain else f" (in the record of {shown(owner)})"
                return term.written + place
        return ""

    async def _allows_ours(self, record: str, domain: Name, rotating: Collection[Name]) -> bool:
        """Return whether a record, such as a flattened one, passes all our SPF addresses."""
        if self._include is None:
            return False
        ours = _Evaluation(self._texts, self._rdatas, rotating)
        required = await ours.included(self._include)
        if not required or not ours.is_complete:
            return False
        theirs = _Evaluation(self._texts, self._rdatas, rotating)
        return not without(required, await theirs.allowed(record, domain))

    async def _miscounts(self, asked: Iterable[Term], domain: Name, exchanges: int) -> list[str]:
        """Return errors for `mx` terms with too many hosts, and for too many void lookups."""
        others = [each for each in asked if each.name and each.rrtype in (MX, A)]
        if len(others) <= MAX_VOID_LOOKUPS:
            # With so few SPF terms, the limit on void lookups (those with an empty answer) cannot
            # be exceeded, so the `a` terms need not be resolved.
            others = [each for each in others if each.rrtype == MX]
        mistakes, void = [], []
        for written, name, rrtype, _ in others:
            is_own = exchanges and (name, rrtype) == (domain, MX)
            rdatas = range(exchanges) if is_own else await self._rdatas.get((name, rrtype))
            if rrtype == MX and len(rdatas or ()) > MAX_LOOKUPS:
                mistakes.append(f"{written!r} leads to more than {MAX_LOOKUPS} MX hosts")
            if rdatas is not None and not rdatas:
                void.append(written)
        if len(void) > MAX_VOID_LOOKUPS:
            mistakes.append(f"there is nothing at {', '.join(map(repr, void))}")
        return mistakes


class _Evaluation:
    """Computes the networks that pass one SPF record; `is_complete` if no term was skipped."""

    def __init__(
        self,
        texts: SharedCache[Name, tuple[str, ...] | None],
        rdatas: SharedCache[tuple[Name, int], tuple[bytes, ...] | None],
        rotating: Collection[Name],
    ) -> None:
        self._texts = texts
        self._rdatas = rdatas
        self._rotating = rotating
        self._lookups = 0
        self.is_complete = True

    async def included(self, name: Name) -> list[Network]:
        records = spf_records(await self._texts.get(name) or ())
        self.is_complete &= len(records) == 1
        return await self.allowed(records[0], name) if len(records) == 1 else []

    async def allowed(self, record: str, owner: Name) -> list[Network]:
        return allowed(
            [(each.passes, await self.matched(each)) for each in mechanisms(record, owner)]
        )

    async def matched(self, mechanism: Mechanism) -> list[Network]:
        if mechanism.networks:
            return list(mechanism.networks)
        self._lookups += 1
        if mechanism.kind in ("ptr", "exists") or not mechanism.name or self._lookups > MAX_LOOKUPS:
            self.is_complete = False
            return []
        if mechanism.kind == "include":
            return await self.included(mechanism.name)
        hosts = [mechanism.name]
        if mechanism.kind == "mx":
            exchanges = await self._query(mechanism.name, MX)
            hosts = [rdata[2:].lower() for rdata in exchanges[:MAX_LOOKUPS]]
        self.is_complete &= not any(host in self._rotating for host in hosts)
        return [
            mechanism.around(str(ip_address(rdata)))
            for host in hosts
            if host not in self._rotating
            for rrtype in (A, AAAA)
            for rdata in await self._query(host, rrtype)
        ]

    async def _query(self, name: Name, rrtype: int) -> tuple[bytes, ...]:
        rdatas = await self._rdatas.get((name, rrtype))
        self.is_complete &= rdatas is not None
        return rdatas or ()
