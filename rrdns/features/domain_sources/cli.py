"""Helpers for `rrdns check-config` to fetch the domain lists of databases, URLs and commands."""

import asyncio
from collections import Counter
from typing import NamedTuple

from rrdns.config.files.loader import LoadResult
from rrdns.config.lists.claims import merged
from rrdns.config.lists.name_validation import read_texts
from rrdns.config.lists.reserved_names import reserved_by
from rrdns.config.lists.served import usable
from rrdns.config.lists.websites import about_websites, websites
from rrdns.features.domain_sources.fetcher import FetchError, Kind, fetcher_for
from rrdns.model.domains import NO_DOMAINS, DomainMap
from rrdns.model.settings import Config
from rrdns.model.sources import Source


class FetchedList(NamedTuple):
    """The result of fetching one domain list.

    - `trouble` is the error message if the fetch failed.
    - `odd` is the number of invalid names that were skipped.
    - `first_odd` describes the first invalid name.
    - `warning` points out valid names that may be unintended, such as www.example.com.
    """

    source: str
    domains: DomainMap = NO_DOMAINS
    trouble: str | None = None
    odd: int = 0
    first_odd: str = ""
    warning: str = ""

    def __str__(self) -> str:
        if self.trouble is not None:
            return f"{self.source}: {self.trouble}"
        left_out = "1 name is left out" if self.odd == 1 else f"{self.odd} names are left out"
        odd = f"; {left_out}: {self.first_odd}" if self.odd else ""
        odd += f"; {self.warning}" if self.warning else ""
        return (
            f"{self.source}: {len(self.domains)} domain{'' if len(self.domains) == 1 else 's'}{odd}"
        )


def unfetched_suffix(config: Config) -> str:
    """Return the summary suffix that counts the sources that were not fetched, if any."""
    words = Counter(origin.what for _, origin in _kinds(config))
    listed = [f"{count} {word}{'' if count == 1 else 's'}" for word, count in words.items()]
    return f", and those of {' and '.join(listed)} (not fetched)" if listed else ""


def fetch_lists(config: Config) -> list[FetchedList]:
    """Fetch the lists of all databases, URLs and commands once, concurrently."""

    async def fetch() -> list[FetchedList]:
        return await asyncio.gather(*(_fetch(source, config) for source, _ in _kinds(config)))

    return asyncio.run(fetch())


def count_domains(loaded: LoadResult, fetched: list[FetchedList]) -> int:
    """Return the number of distinct domains in all lists."""
    return len(merged({**loaded.lists, **{each.source: each.domains for each in fetched}}))


def _kinds(config: Config) -> list[tuple[Source, Kind]]:
    others = config.sources.others
    return [(source, source.origin) for source in others if isinstance(source.origin, Kind)]


async def _fetch(source: Source, config: Config) -> FetchedList:
    try:
        fetcher = await asyncio.to_thread(fetcher_for, source)
        texts = None if fetcher is None else await fetcher.fetch()
    except FetchError as error:
        return FetchedList(source.name, trouble=str(error))
    taken = reserved_by(config.zones)
    content, odd = read_texts(texts or {}, config.profiles, source.profile, taken)
    domains = usable(content, config)
    alone = websites(domains, domains.get)
    warning = about_websites(alone) if alone else ""
    return FetchedList(source.name, domains, None, odd.count, next(iter(odd.first), ""), warning)
