"""Fetches one source at regular intervals, and at once when it reports a change."""

import asyncio
import logging
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from hashlib import sha256

from rrdns.features.domain_sources.fetcher import Fetcher, FetchError, Texts, Trouble, fetcher_for
from rrdns.model.sources import Source, SourceState
from rrdns.process.threads import in_background, run_in_thread

_log = logging.getLogger("rrdns.sources")

# A pause between fetches: several changes are fetched together.
_PAUSE_SECONDS = 0.1
_LONGEST_PAUSE_SECONDS = 10.0
# After a failure a list is asked for again this soon, if not sooner, and each time later. The
# longest pause is one that alerts still take for the same trouble.
_RETRY_SECONDS = 10.0
_LONGEST_RETRY_SECONDS = 240.0
_LISTEN_AGAIN_SECONDS = 5.0
# A source that cannot tell of changes is asked this often.
_DEAF_SECONDS = 60.0

# More new names than these are no longer asked for by themselves.
_MOST_NAMES = 1000

Take = Callable[[Source, Texts], Awaitable[SourceState]]
TakeSome = Callable[[Source, Texts], Awaitable[bool]]


class ListSource:
    """Fetches a source's list and has `take` put it in force; `state` is how it goes.

    `good_at` is when the list was last known to be right, in unix seconds. `heard` is set once the
    source has answered or failed for the first time, `tried` when its answer is also in force.
    `take` returns what is new in the state. `take_some` gets the part of the list that changed,
    with no domain that is gone; it returns False where the whole list is needed.
    """

    def __init__(self, source: Source, good_at: float, take: Take, take_some: TakeSome) -> None:
        self.source = source
        self.state = SourceState(good_at=good_at)
        self.heard, self.tried = asyncio.Event(), asyncio.Event()
        self._take, self._take_some = take, take_some
        self._fetcher: Fetcher | None = None
        # The digest of the list that was taken last: the same one is not read again.
        self._taken = b""
        self._stirred = asyncio.Event()
        # What the source says has changed: these names, or anything.
        self._names: dict[str, None] = {}
        self._is_due = False
        # Fetches that failed in a row, and how long the other side then wants to be left alone.
        self._failed = 0
        self._wait_seconds = 0.0
        # Why the source does not tell of changes, although it should.
        self._deaf: str | None = None
        # The series have to start at 0, or rate() would miss the first increase.
        self._failures: Counter[str] = Counter({str(trouble): 0 for trouble in Trouble})
        self._tasks = [asyncio.create_task(self._run(), name=f"source {source.name}")]

    def refresh(self, *names: str) -> None:
        """Fetch the list now, or only what it has of these names."""
        self._names |= dict.fromkeys(names)
        if len(self._names) > _MOST_NAMES:
            self._names = {}
        self._is_due = self._is_due or not names or not self._names
        self._stirred.set()

    def look_again(self) -> None:
        """Take the next list even if it is the same: the configuration is another one."""
        self._taken = b""
        if self._failed:
            # Whoever reloads may have mended what it failed by, such as a file with a password.
            self.refresh()

    def close(self) -> None:
        """Stop fetching."""
        for task in self._tasks:
            task.cancel()
        self.heard.set()
        self.tried.set()

    async def _run(self) -> None:
        while True:
            began = time.monotonic()
            self._is_due, self._names = False, {}
            await self._refresh()
            self.heard.set()
            self.tried.set()
            if self._fetcher is not None and len(self._tasks) == 1:
                self._tasks.append(asyncio.create_task(self._listen(self._fetcher)))
            took = time.monotonic() - began
            await self._wait(min(max(took, _PAUSE_SECONDS), _LONGEST_PAUSE_SECONDS))

    async def _wait(self, pause: float) -> None:
        """Return when the list is to be fetched again, after a pause at least.

        Until then, names that the source reports are asked for by themselves.
        """
        now = time.monotonic()
        while (left := now + self._seconds_to_wait(pause) - time.monotonic()) > 0:
            self._stirred.clear()
            if self._names and self._fetcher is not None:
                await self._refresh_some(self._fetcher)
                await asyncio.sleep(0 if self._is_due else _PAUSE_SECONDS)
                continue
            with suppress(TimeoutError):
                async with asyncio.timeout(left):
                    await self._stirred.wait()

    def _seconds_to_wait(self, pause: float) -> float:
        usual = 0.0 if self._is_due else self._usual_seconds()
        return max(pause + usual, self._wait_seconds)

    def _usual_seconds(self) -> float:
        usual = _DEAF_SECONDS if self._fetcher is None else self._fetcher.refresh_seconds
        if self._failed:
            return pause_after(self._failed, usual)
        return min(usual, _DEAF_SECONDS) if self._deaf else usual

    async def _refresh_some(self, fetcher: Fetcher) -> None:
        names, self._names = tuple(self._names), {}
        taken = False
        try:
            texts = await fetcher.fetch_some(names)
            taken = texts is not None and await self._take_some(self.source, texts)
        except Exception:
            _log.exception("event=source_failed source=%s: please report it", self.source.name)
        # The list that was taken last is no longer the one in force.
        self._taken = b""
        if not taken:
            self._is_due = True

    async def _refresh(self) -> None:
        try:
            if self._fetcher is None or not self._taken:
                # One that does not know the list, and so cannot call it unchanged.
                self._fetcher = await run_in_thread(fetcher_for, self.source)
            texts = None if self._fetcher is None else await self._fetcher.fetch()
            self.heard.set()
            digest = self._taken if texts is None else await in_background(_digest, texts)
            if texts is not None and digest != self._taken:
                # Noted before, because `look_again` may be called meanwhile.
                self._taken = digest
                taken = await self._take(self.source, texts)
                self.state = replace(taken, good_at=self.state.good_at, trouble=self.state.trouble)
        except FetchError as error:
            self._fail(error)
        except Exception as error:
            _log.exception("event=source_failed source=%s: please report it", self.source.name)
            self._fail(FetchError(Trouble.LOCAL, f"a fault of rrdns: {type(error).__name__}"))
        else:
            if self._failed:
                _log.info("event=source_works_again source=%s", self.source.name)
            self._failed, self._wait_seconds = 0, 0.0
            if self.state.held_back is None:
                self.state = replace(self.state, good_at=time.time())
            self.state = replace(self.state, trouble=self._deaf, failures=self._failures)

    def _fail(self, error: FetchError) -> None:
        self._taken = b""
        self._failed += 1
        self._wait_seconds = error.wait_seconds or 0.0
        self._failures[str(error.trouble)] += 1
        said = str(error)
        if said != self.state.trouble:
            _log.error(
                "event=source_failed source=%s reason=%s: %s; its last good list stays in force",
                self.source.name,
                error.trouble,
                said,
            )
        self.state = replace(self.state, trouble=said, failures=self._failures)

    # --- news of changes ----------------------------------------------------------------------

    async def _listen(self, fetcher: Fetcher) -> None:
        pause = _LISTEN_AGAIN_SECONDS
        while True:
            began = time.monotonic()
            try:
                await fetcher.listen(self._hear)
                return
            except FetchError as error:
                self._note_deaf(str(error))
            except Exception as error:
                _log.exception("event=listen_failed source=%s: please report it", self.source.name)
                self._note_deaf(f"a fault of rrdns: {type(error).__name__}")
            if time.monotonic() - began > _LONGEST_RETRY_SECONDS:
                pause = _LISTEN_AGAIN_SECONDS
            await asyncio.sleep(pause)
            pause = min(2 * pause, _LONGEST_RETRY_SECONDS)

    def _hear(self, *names: str) -> None:
        if self._deaf is not None:
            _log.info("event=listen_works_again source=%s", self.source.name)
            self._set_deaf(None)
        self.refresh(*names)

    def _note_deaf(self, said: str) -> None:
        self._failures[str(Trouble.LISTEN)] += 1
        text = f"it does not tell of changes: {said}"
        if text != self._deaf:
            _log.warning("event=listen_failed source=%s: %s", self.source.name, said)
        self._set_deaf(text)

    def _set_deaf(self, text: str | None) -> None:
        self._deaf = text
        trouble = self.state.trouble if self._failed else text
        self.state = replace(self.state, trouble=trouble, failures=self._failures)
        # The pause until the next fetch is another one now.
        self._stirred.set()


def pause_after(failed: int, usual_seconds: float) -> float:
    """Return how long to wait after some failures in a row: soon at first, then twice as long."""
    first = min(usual_seconds, _RETRY_SECONDS)
    most = min(max(usual_seconds, _DEAF_SECONDS), _LONGEST_RETRY_SECONDS)
    return min(first * 2.0 ** min(failed - 1, 16), most)


def _digest(texts: Texts) -> bytes:
    digest = sha256()
    for profile, text in texts.items():
        digest.update(f"{profile}\0{len(text)}\0".encode())
        digest.update(text)
    return digest.digest()
