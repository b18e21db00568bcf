"""Fetches domain lists again for an operator's reload, and says which ones were not applied."""

import asyncio
import shlex
from collections.abc import Collection, Container, Iterator, Mapping

from rrdns.model.sources import SourceState
lazy from rrdns.features.domain_sources.polling import ListSource

# How long a reload waits for the sources. Other reloads do not wait meanwhile.
_SECONDS = 3.0


async def fetch_again(
    sources: Collection[ListSource], since: float, awaited: Container[str]
) -> list[str]:
    """Fetch these lists now; return a warning for each that is late or has failed.

    `since` is the monotonic time at which the reload began. It does not wait again for the sources
    that it has `awaited` in vain.
    """
    tasks = {asyncio.create_task(each.refetch(since)): each for each in sources}
    others = [task for task, each in tasks.items() if each.source.name not in awaited]
    await asyncio.wait(others or tasks, timeout=_SECONDS if others else 0)
    warnings = []
    for task, each in tasks.items():
        name, state = each.source.name, each.state
        if not task.done():
            # This ends only the wait. The fetch goes on.
            task.cancel()
            warnings.append(f"{name} is still being read: its list is applied afterwards")
        elif not task.result() and state.trouble:
            warnings.append(f"{name} could not be fetched: {state.trouble}")
    return warnings


def held_back(sources: Mapping[str, SourceState], reported: Container[str]) -> Iterator[str]:
    """Yield a warning for each source that is held back, unless an error has `reported` that."""
    for name, state in sources.items():
        if state.held_back and name not in reported:
            command = shlex.join(["rrdns", "domain", "accept", name])
            yield f"{name} is held back: {state.held_back}; to apply it: {command}"
