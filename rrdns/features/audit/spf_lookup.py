"""Resolves a domain's SPF record and its includes, as a receiving mail server would."""

from collections.abc import Iterable

from rrdns.dns.client.resolver import Asker, Shared
from rrdns.features.audit.codes import shown
from rrdns.features.audit.observed import SpfRecord
from rrdns.model.names import Name
from rrdns.model.rrtypes import MX, TXT, A
from rrdns.model.spf import (
    MOST_LOOKUPS,
    MOST_VOID_LOOKUPS,
    Term,
    meant_as_spf,
    read_spf,
    spf_records,
)


class SpfReader:
    """Reads SPF records, caching the includes that many domains share."""

    def __init__(self, asker: Asker) -> None:
        self._asker = asker
        self._texts = Shared(asker.texts)
        self._rdatas = Shared[tuple[Name, int], tuple[bytes, ...] | None](
            lambda question: asker.rdatas(*question)
        )

    async def read(self, domain: Name, exchanges: int) -> SpfRecord | None:
        """Return a domain's SPF policy, or None; `exchanges` is its number of MX records."""
        published = await self._asker.texts(domain) or ()
        own = spf_records(published) or meant_as_spf(published)
        if not own:
            return None
        mistakes, passes_all = [], ""
        if len(own) > 1:
            mistakes.append(f"there are {len(own)} records; put all their terms into one")
        asked: list[Term] = []
        # A work list that grows as includes are found. Each item is (owner, record, whether it can
        # yield a pass, the term of the domain's own record that led to it).
        waiting = [(domain, each, True, "") for each in own]
        for owner, record, passes, way in waiting:
            spf = read_spf(record, owner)
            if passes and spf.passes_all:
                passes_all = passes_all or way or spf.passes_all
            if spf.mistake:
                place = "" if owner == domain else f"in the record of {shown(owner)}, "
                mistakes.append(place + spf.mistake)
            for term in spf.terms[: MOST_LOOKUPS + 1 - len(asked)]:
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
        if len(asked) > MOST_LOOKUPS:
            mistakes.append(f"it needs more than {MOST_LOOKUPS} lookups; remove what is not used")
        mistakes += await self._miscounts(asked, domain, exchanges)
        return SpfRecord(
            text=" and ".join(own),
            names=frozenset(each.name for each in asked if each.passes and each.rrtype == TXT),
            lookups=len(asked),
            mistake=next(iter(mistakes), ""),
            passes_all=passes_all,
        )

    async def _miscounts(self, asked: Iterable[Term], domain: Name, exchanges: int) -> list[str]:
        """Return errors for `mx` terms with too many hosts, and for too many void lookups."""
        others = [each for each in asked if each.name and each.rrtype in (MX, A)]
        if len(others) <= MOST_VOID_LOOKUPS:
            # So few terms cannot exceed the void lookup limit, so skip the queries for `a` terms.
            others = [each for each in others if each.rrtype == MX]
        mistakes, void = [], []
        for written, name, rrtype, _ in others:
            is_own = exchanges and (name, rrtype) == (domain, MX)
            rdatas = range(exchanges) if is_own else await self._rdatas.get((name, rrtype))
            if rrtype == MX and len(rdatas or ()) > MOST_LOOKUPS:
                mistakes.append(f"{written!r} leads to more than {MOST_LOOKUPS} MX hosts")
            if rdatas is not None and not rdatas:
                void.append(written)
        if len(void) > MOST_VOID_LOOKUPS:
            mistakes.append(f"there is nothing at {', '.join(map(repr, void))}")
        return mistakes
