"""One other name server under watch: what it answers otherwise, and since when.

Two servers need not agree at once: one sees a node's death some seconds before the other, and a
changed list or zone travels. What differs for longer than that is a difference.
"""

import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from rrdns.features.peers.comparison import (
    Question,
    Said,
    in_words,
    is_refusal,
    is_same,
    parts_of,
    questions,
    said_here,
    said_there,
    silence,
)
from rrdns.features.peers.model import Difference, Kind, OtherServer, OtherState
from rrdns.model.names import Name, suffix_offsets, to_text
from rrdns.model.settings import Endpoint
from rrdns.model.snapshot import Snapshot

# A restart is no silence.
_SILENT_LOOKS: Final = 2


class Open(NamedTuple):
    """What only one of two answers to a question says, since one look on the monotonic clock.

    What came later is another one: it may have another reason.
    """

    question: Question
    here: Said
    there: Said
    since: float

    @property
    def about(self) -> Iterable[str]:
        """What it is about, in words: the addresses of a host, or else the kind of thing."""
        kind, name, _ = self.question
        if kind is Kind.KEY:
            return (f"key of {_shown(name)}",)
        texts = [text for text in self.here | self.there if not text.startswith("TTL ")]
        are_addresses = kind is Kind.HOST and all("." in text or ":" in text for text in texts)
        return texts if texts and are_addresses else (f"{kind}s",)


class OtherWatch:
    """Asks one other server; `state` is None until something is sure.

    `snapshot` returns what is answered here now, `patience` for how many seconds two answers may
    differ. `opened` has what differed before a restart; afterwards it has what differs.
    """

    def __init__(
        self,
        endpoint: Endpoint,
        snapshot: Callable[[], Snapshot],
        patience: Callable[[Open], float],
        opened: Iterable[Open] = (),
    ) -> None:
        self.state: OtherServer | None = None
        self._endpoint = endpoint
        self._snapshot = snapshot
        self._patience = patience
        self.opened = tuple(opened)
        self._failures = 0

    @property
    def is_well(self) -> bool:
        """Whether it answered at the last look, and nothing differed."""
        return not self.opened and not self._failures

    @property
    def is_sure(self) -> bool:
        """Whether nothing of the last look waits to be seen again."""
        if self._failures:
            return self._failures >= _SILENT_LOOKS
        return len(self._settled()) == len(self.opened)

    async def look(self, random_samples: Sequence[float], gone: Iterable[Question] = ()) -> None:
        """Ask for everything, and for some domains for each toss (0 to 1, at random).

        `gone` are questions for what is no longer here.
        """
        await self._ask((*questions(self._snapshot(), random_samples), *gone))

    async def look_for_life(self) -> None:
        """Ask only whether it answers at all."""
        await self._ask(())

    async def look_again(self) -> None:
        """Ask only for what differed at the last look."""
        await self._ask(() if self.opened else questions(self._snapshot(), ()))

    async def _ask(self, asked: Iterable[Question]) -> None:
        snapshot = self._snapshot()
        every = (*asked, *(each.question for each in self.opened))
        parts = {question: parts_of(snapshot, question) for question in every}
        for over_tcp in (False, True):
            trouble = await silence(self._endpoint, parts, over_tcp=over_tcp)
            if trouble is not None:
                self._failures += 1
                if self._failures >= _SILENT_LOOKS:
                    self._tell(OtherState.SILENT, trouble=trouble)
                return
        found = await said_there(self._endpoint, parts)
        self._failures = 0
        # What is answered here may have changed while the other one was asked.
        snapshot, now = self._snapshot(), time.monotonic()
        opened: list[Open] = []
        unlike: list[Open] = []
        for question, there in found.items():
            here = said_here(snapshot, question)
            if not is_same(here, there, parts[question]):
                unlike.append(Open(question, here, there, now))
                before = [each for each in self.opened if each.question == question]
                opened += _followed(before, unlike[-1])
        self.opened = tuple(opened)
        settled = self._settled()
        asked = {each.question for each in settled}
        told = list(_telling(each for each in unlike if each.question in asked))
        asked = {each.question for each in told}
        self._tell(
            OtherState.DIFFERS if told else OtherState.SAME,
            tuple(map(_difference, told)),
            sorted({about for each in settled if each.question in asked for about in each.about}),
        )

    def _settled(self) -> list[Open]:
        now = time.monotonic()
        return [each for each in self.opened if now - each.since >= self._patience(each)]

    def _tell(
        self,
        state: OtherState,
        differences: tuple[Difference, ...] = (),
        about: Iterable[str] = (),
        trouble: str | None = None,
    ) -> None:
        before = self.state
        since = before.since if before is not None and before.state is state else time.time()
        self.state = OtherServer(self._endpoint, state, since, differences, trouble, tuple(about))


def _shown(name: Name) -> str:
    return to_text(name).removesuffix(".")


def _difference(whole: Open) -> Difference:
    """Return what an operator is told of two answers."""
    kind, name, _ = whole.question
    return Difference(kind, _shown(name), *in_words(whole.here, whole.there))


def _followed(before: Iterable[Open], whole: Open) -> Iterator[Open]:
    """Yield what of two answers has differed since earlier looks, and then what is new."""
    here, there = whole.here - whole.there, whole.there - whole.here
    for each in before:
        still = each._replace(here=each.here & here, there=each.there & there)
        if still.here or still.there:
            yield still
        here, there = here - still.here, there - still.there
    if here or there:
        yield whole._replace(here=here, there=there)


def _telling(found: Iterable[Open]) -> Iterator[Open]:
    """Leave out what follows: a server without a zone or domain refuses each name in it."""
    refused: set[tuple[Name, Said]] = set()
    for each in found:
        name, answers = each.question.name, (each.here, each.there)
        above = {(name[offset:], said) for offset in suffix_offsets(name) for said in answers}
        if refused.isdisjoint(above):
            yield each
        refused.update((name, said) for said in answers if is_refusal(said))
