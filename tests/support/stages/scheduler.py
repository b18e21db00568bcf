"""Runs the health check scheduler in tests, with virtual time and simulated SMTP servers."""

import asyncio
import selectors
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, field, replace

from rrdns.model.targets import ProbeResult, ProbeSettings, Reason, Target, Verdict
from rrdns.prober.scheduler import Scheduler
from support.worlds.assessments import fresh

SETTINGS = ProbeSettings()
ADDRESS = "192.0.2.1"


class VirtualSelector(selectors.DefaultSelector):
    """A selector that advances the virtual clock instead of waiting."""

    now = 0.0

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        events = super().select(0)
        if not events:
            assert timeout is not None, "nothing would ever wake this loop"
            self.now += timeout
        return events


class VirtualLoop(asyncio.SelectorEventLoop):
    """An event loop in virtual time, in seconds from 0."""

    def __init__(self) -> None:
        self.virtual = VirtualSelector()
        super().__init__(self.virtual)

    def time(self) -> float:
        return self.virtual.now


def now() -> float:
    return asyncio.get_running_loop().time()


def stall(seconds: float) -> None:
    """Keep the loop busy for `seconds`."""
    loop = asyncio.get_running_loop()
    assert isinstance(loop, VirtualLoop)
    loop.virtual.now += seconds


VIRTUAL_TIME = ("asyncio", {"loop_factory": VirtualLoop})


@dataclass
class Peers:
    """Simulated SMTP servers; `modes` sets the behaviour of each address.

    ``ok``, ``refused``, ``silent``, ``mute`` (no greeting), ``local``, ``broken``, ``cancelled``,
    ``hung`` or ``late``;
    `answer`, where it is set, says what every probe ends with.
    """

    modes: dict[str, str] = field(default_factory=dict)
    answer: Callable[[Target], Awaitable[ProbeResult]] | None = None
    starts: list[tuple[float, str]] = field(default_factory=list)
    helos: set[str | None] = field(default_factory=set)
    under_way: int = 0
    most_under_way: int = 0
    closing_seconds: float = 0.0

    async def probe(
        self, target: Target, *, helo: str | None, on_verdict: Callable[[ProbeResult], None]
    ) -> ProbeResult:
        self.starts.append((now(), target.address))
        self.helos.add(helo)
        self.under_way += 1
        self.most_under_way = max(self.most_under_way, self.under_way)
        try:
            result = await self._result(target)
            on_verdict(result)
            await asyncio.sleep(0.01)
            return replace(result, seconds={**result.seconds, "quit": 0.01})
        except asyncio.CancelledError:
            await asyncio.sleep(self.closing_seconds)
            raise
        finally:
            self.under_way -= 1

    async def _result(self, target: Target) -> ProbeResult:
        if self.answer is not None:
            return await self.answer(target)
        mode = self.modes.get(target.address, "ok")
        if mode == "broken":
            raise RuntimeError("a bug")
        if mode == "cancelled":
            raise asyncio.CancelledError
        if mode == "hung":
            await asyncio.Event().wait()
        if mode == "silent":
            await asyncio.sleep(target.settings.connect_timeout_seconds)
            return ProbeResult(Reason.TIMEOUT, "connect")
        if mode == "mute":
            await asyncio.sleep(target.settings.banner_timeout_seconds)
            return ProbeResult(Reason.TIMEOUT, "banner")
        await asyncio.sleep(0.02)
        if mode == "late":
            stall(0.5)
            await asyncio.sleep(0.001)
            return ProbeResult(Reason.TIMEOUT, "connect")
        if mode == "refused":
            return ProbeResult(Reason.UNREACHABLE, "connect")
        if mode == "local":
            return ProbeResult(Reason.LOCAL, "connect")
        return ProbeResult(Reason.OK, None, 250, 'mx "ready"', {"connect": 0.02})

    def starts_of(self, address: str) -> list[float]:
        return [at for at, of in self.starts if of == address]


def health_labels(scheduler):
    return {key: state.assessment.label for key, state in scheduler.states.items()}


class Stage:
    """A scheduler with simulated peers, and the times at which it reported a change."""

    def __init__(self, *targets: Target, reload: bool = False, concurrency: int = 500) -> None:
        self.peers = Peers()
        self.changes: list[float] = []
        self._verdicts = {}
        self.scheduler = Scheduler(
            concurrency=concurrency,
            on_change=self._note,
            prober=self.peers.probe,
            clock=asyncio.get_running_loop().time,
        )
        self.set(targets or (target(),), reload=reload)

    def _note(self, key, state):
        if self._verdicts.get(key, Verdict.UNKNOWN) is not state.verdict:
            self._verdicts[key] = state.verdict
            self.changes.append(now())

    async def __aenter__(self) -> Stage:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.scheduler.close()
        assert self.peers.under_way == 0

    def set(self, targets: Iterable[Target], reload: bool = False) -> None:
        targets = list(targets)
        states = {each.key: fresh(now(), reload, each.settings) for each in targets}
        self.scheduler.set_targets(targets, states)

    def health(self, address: str = ADDRESS) -> str:
        [label] = [
            value for key, value in health_labels(self.scheduler).items() if key.address == address
        ]
        return label

    async def until(self, health: str, limit: float = 100.0, address: str = ADDRESS) -> float:
        """Wait until a target has this health; return the seconds that took."""
        started = now()
        while self.health(address) != health:
            assert now() < started + limit, f"not {health} after {limit} s"
            await asyncio.sleep(0.01)
        return now() - started

    async def first_round(self, limit: float = 5.0) -> None:
        """Wait until every address has a known health state, or `limit` seconds have passed."""
        end = now() + limit
        while now() < end and any(
            state.verdict is Verdict.UNKNOWN for state in self.scheduler.states.values()
        ):
            await asyncio.sleep(0.01)

    @property
    def _down(self) -> int:
        return list(health_labels(self.scheduler).values()).count("down")

    async def until_down(self, count: int, limit: float = 100.0) -> float:
        """Wait until `count` targets are down; return the time."""
        end = now() + limit
        while self._down < count:
            assert now() < end, f"only {self._down} of {count} are down after {limit} s"
            await asyncio.sleep(0.01)
        return now()


def target(address: str = ADDRESS, settings: ProbeSettings = SETTINGS) -> Target:
    return Target(address, settings)
