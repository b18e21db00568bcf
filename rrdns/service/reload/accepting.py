"""The rules of accepting a loss, and the record of the losses that the operator was shown.

`rrdns domain accept` approves one held-back list. `rrdns reload --accept` approves all of them, and
a refused configuration. These rules do not apply to a primary's catalog, which only `domain accept`
approves, as it is held.

1. An accept covers only what was shown. A script or the watcher may load a worse version after the
   operator has looked, so the smallest loss since the first hold or refusal counts.
2. The source is read again first, because it may have been repaired. One that cannot be read is not
   accepted, and an interrupted command accepts nothing more.
3. A version that has lost much more is not accepted, but shown. Repeating the command accepts it.
   An accept of another list does not, nor does a command that was already waiting.
4. If nothing was shown, `reload --accept` covers any loss of the files. A script may always accept,
   so that loss does not count as seen, and can still raise an alert.
5. Accepting a file's content does not approve removing that file from the configuration.
6. `reload --accept` applies the files first, and then the held-back fetched lists. It fetches the
   other lists last, so their new losses are not accepted.

Rule 3 compares different things for each kind of input, so each has its own check:
`Accept.uncovered` for a configuration, `ShownLosses.check_files` for a domain file, and
`FetchedLists` for a fetched list.
"""

from collections.abc import Set
from typing import NamedTuple

from rrdns.config.files.loader import LoadResult, Recall
from rrdns.config.lists.claims import Lists
from rrdns.config.lists.losses import losses
from rrdns.config.lists.refusals import Refusal
from rrdns.config.lists.served import Served
from rrdns.config.lists.shrinking import has_lost_more, least_loss
from rrdns.model.domains import NO_DOMAINS
from rrdns.process.threads import in_background
from rrdns.service.lists.domain_lists import DomainLists
from rrdns.service.publisher import Publisher

# Each refused configuration holds its domains in memory. Once there are this many, a smaller loss
# may have gone unrecorded, so the next `reload --accept` only shows the present one.
_MAX_REFUSED = 3


class ChangedFileError(Exception):
    """A domain file that is to be accepted lacks much of the version that was shown."""


class Accept(NamedTuple):
    """The losses that the operator approves with a reload.

    - `files`: those of these domain files.
    - `served`: those that all of these refused configurations have.
    - `fetches`: those of the held-back fetched lists, which are accepted after the reload.
    - `everything`: any loss.
    - `resets`: how often shown losses had been forgotten when the command began.
    """

    files: tuple[str, ...] = ()
    served: tuple[Served, ...] = ()
    fetches: bool = False
    everything: bool = False
    resets: int | None = None

    def uncovered(self, before: Served, after: Served, configured: Set[str]) -> list[str]:
        """Return the losses of `after`, unless this covers them; `configured` are its files."""
        accepted = configured & set(self.files)
        lost = [] if self.everything else losses(before, after, accepted)
        more = (losses(each, after, accepted) for each in self.served)
        return lost if lost and (not self.served or any(more)) else []


NO_LOSS = Accept()


class ShownLosses:
    """What reloads have shown of the held-back domain files and of the refused configurations.

    `held_lists` has the new version of each domain file that is held back.
    """

    def __init__(self, loaded: LoadResult, publisher: Publisher, domain_lists: DomainLists) -> None:
        held = self.held_lists = (loaded.refusal or loaded).held_lists
        # The `least_loss` of each held-back file, and what the refused configurations would serve.
        self._files = {name: least_loss(loaded.config.domains, new) for name, new in held.items()}
        self._refused: tuple[Served, ...] = (loaded.refusal.served,) if loaded.refusal else ()
        # How often any of these has been forgotten.
        self._resets = 0
        self._publisher = publisher
        self._domain_lists = domain_lists

    @property
    def has_refusal(self) -> bool:
        """Whether a refused configuration is on record."""
        return bool(self._refused)

    async def note_activated(self, loaded: LoadResult) -> None:
        """Record a reload that was not refused."""
        if self._refused:
            self._resets += 1
        self._refused = ()
        await self._note_files(loaded.held_lists)

    async def note_refusal(self, refusal: Refusal) -> None:
        """Record a reload that was refused for its losses."""
        await self._note_files(refusal.held_lists)
        await self._note_refused(refusal.served)

    async def _note_files(self, held: Lists) -> None:
        served = self._publisher.config.domains
        shown = {
            name: await in_background(least_loss, served, new, self._files.get(name, NO_DOMAINS))
            for name, new in held.items()
        }
        if self._files.keys() - shown.keys():
            self._resets += 1
        self._files, self.held_lists = shown, held

    async def _note_refused(self, served: Served) -> None:
        # To save memory, omit this version if an earlier one has about all of its domains.
        is_new = (losses(served, each) for each in self._refused)
        if len(self._refused) < _MAX_REFUSED and await in_background(all, is_new):
            self._refused += (served,)

    def forget(self, failed: Accept) -> None:
        """Forget the losses that a `failed` accept named, so that the larger ones replace them."""
        if failed.fetches:
            self._refused, self._files = (), {}
        for name in failed.files:
            self._files.pop(name, None)
        self._resets += 1

    def accept_all(self) -> Accept:
        """Return the approval of all losses that were shown."""
        served = self._refused if len(self._refused) < _MAX_REFUSED else ()
        return Accept((*self._files,), served, fetches=True, resets=self._resets)

    def still_approved(self, accept: Accept) -> Accept:
        """Return what is left of `accept` after the reloads that ran while its command waited."""
        if accept.resets in (None, self._resets):
            return accept
        return accept._replace(files=(), served=())

    def recall(self, accept: Accept) -> Recall:
        """Return the lookup of the list with which the loader compares each domain file."""
        # An accepted file that was unreadable has shown no loss, so its active list counts.
        shown = {name: each for name, each in self._files.items() if name in accept.files}
        last = {**self._domain_lists.lists, **shown}
        return lambda _, name: None if accept.everything else last.get(name)

    async def check_files(self, accept: Accept, loaded: LoadResult) -> None:
        """Raise ChangedFileError if an accepted file has lost much more than was shown."""
        if any(name in loaded.held_back for name in accept.files):
            raise ChangedFileError
        for name in self._files.keys() & loaded.lists.keys() & set(accept.files):
            own = self._domain_lists.lists.get(name, NO_DOMAINS)
            versions = own, self._files[name], loaded.lists[name]
            if await in_background(has_lost_more, *versions, loaded.config.sources.max_shrink):
                raise ChangedFileError
