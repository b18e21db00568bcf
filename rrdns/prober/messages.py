"""The messages between the server and its checker, and their channel.

Messages are frozen data: a pickle with its length before it. The checker talks to strangers, so the
server takes from it plain values only: no class but those of `_CLASSES` is ever made.
"""

import asyncio
import io
import pickle
import struct
import sys
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, fields
from enum import Enum
from operator import attrgetter
from typing import Any, Final

from rrdns.health import slowdown, state
from rrdns.health.state import CheckState, TargetState
from rrdns.model import targets
from rrdns.model.targets import Check, CheckKind, ProbeResult, Reason, Target, TargetKey, Verdict

_LENGTH: Final = struct.Struct("!I")
_MOST_OCTETS: Final = 256 * 1024 * 1024

# The states of each target's slow checks that last went over a channel.
_SlowStates = dict[TargetKey, Mapping[CheckKind, CheckState]]


@dataclass(frozen=True, slots=True)
class Watch:
    """The server's request: check exactly these targets from now on.

    `used_by` says in words who uses a target. `states` is what is known of them: a new checker goes
    on from there. `user` is who the checker is to become, None for who it is. `level` is how much
    of its log is wanted.
    """

    targets: tuple[Target, ...]
    used_by: Mapping[TargetKey, str]
    added_by_reload: bool
    concurrency: int
    states: Mapping[TargetKey, TargetState] = field(default_factory=dict)
    user: str | None = None
    level: int = 0


@dataclass(frozen=True, slots=True)
class Hurry:
    """The server's request: check this target now, because another server saw it fail."""

    target: TargetKey


@dataclass(frozen=True, slots=True)
class Line:
    """One record of the checker's log."""

    logger: str
    level: int
    created: float
    text: str
    exception: str | None


@dataclass(frozen=True, slots=True)
class Report:
    """The checker's news since its last report; one comes twice a second, also without news.

    `states` are those that changed, `failures` and `voided` count what came since then. `troubles`
    says in words what keeps checks from giving results.
    """

    states: Mapping[TargetKey, TargetState]
    failures: Mapping[tuple[TargetKey, Reason], int]
    voided: int
    troubles: tuple[str, ...]
    log: tuple[Line, ...]


class Channel(asyncio.Protocol):
    """One end of the connection between the two processes.

    `on_message` gets each message, `on_lost` is called when the other end is gone.
    """

    def __init__(self, on_message: Callable[[Any], None], on_lost: Callable[[], None]) -> None:
        self._on_message = on_message
        self._on_lost = on_lost
        self._received = bytearray()
        self._slow: _SlowStates = {}
        self._transport: asyncio.Transport | None = None

    @property
    def is_clear(self) -> bool:
        """Whether the other end has taken all that was sent."""
        return self._transport is not None and not self._transport.get_write_buffer_size()

    def send(self, message: Watch | Hurry | Report) -> None:
        """Send a message; never blocks."""
        if self._transport is not None:
            plain = _plain(message, self._slow) if type(message) is Report else message
            data = pickle.dumps(plain, pickle.HIGHEST_PROTOCOL)
            self._transport.write(_LENGTH.pack(len(data)) + data)

    def close(self) -> None:
        """Close this end."""
        if self._transport is not None:
            self._transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Store the transport."""
        assert isinstance(transport, asyncio.Transport)  # noqa: S101 - what the loop passes
        self._transport = transport

    def data_received(self, data: bytes) -> None:
        """Pass on each complete message."""
        received = self._received
        received += data
        while len(received) >= _LENGTH.size:
            [size] = _LENGTH.unpack_from(received)
            end = _LENGTH.size + size
            if size > _MOST_OCTETS:
                self.close()
                return
            if len(received) < end:
                return
            message = bytes(received[_LENGTH.size : end])
            del received[:end]
            found = _Reader(io.BytesIO(message)).load()
            self._on_message(_report(self._slow, *found) if type(found) is tuple else found)

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002
        """Report that the other end is closed."""
        self._transport = None
        self._on_lost()


# A verdict waits for its report, and a pickle takes longer to find a class or a member of an
# enumeration than to read all values. So the states of a report travel as plain tuples, and
# those of the slow checks only when they changed.
_OF_STATE: Final = attrgetter(*(each.name for each in fields(TargetState)))
_OF_RESULT: Final = attrgetter(*(each.name for each in fields(ProbeResult)))
_CHECKS: Final = {each.value: each for each in Check}
_VERDICTS: Final = {each.value: each for each in Verdict}
_REASONS: Final = {each.value: each for each in Reason}


def _plain(report: Report, sent: _SlowStates) -> tuple[Any, ...]:
    states = []
    for key, each in report.states.items():
        address, port, check = key
        verdict, since, successes, failures, last, *rest = _OF_STATE(each)
        if sent.get(key) is each.slow:
            rest[-1] = None
        sent[key] = each.slow
        last = last and (str(last.reason), *_OF_RESULT(last)[1:])
        states.append(
            (address, port, str(check), str(verdict), since, successes, failures, last, rest)
        )
    return states, report.failures, report.voided, report.troubles, report.log


def _report(received: _SlowStates, plain: Iterable[tuple[Any, ...]], *others: Any) -> Report:
    states = {}
    for address, port, check, verdict, since, successes, failures, last, rest in plain:
        result = last and ProbeResult(_REASONS[last[0]], *last[1:])
        key = TargetKey(address, port, _CHECKS[check])
        rest[-1] = received[key] = received[key] if rest[-1] is None else rest[-1]
        states[key] = TargetState(_VERDICTS[verdict], since, successes, failures, result, *rest)
    return Report(states, *others)


_CLASSES: Final = {
    (module.__name__, name): found
    for module in (slowdown, state, targets, sys.modules[__name__])
    for name, found in vars(module).items()
    if isinstance(found, type) and found.__module__ == module.__name__
}


class _Reader(pickle.Unpickler):
    def find_class(self, module_name: str, global_name: str) -> Any:
        """Return a class of messages; raises UnpicklingError for any other."""
        if (module_name, global_name) == ("builtins", "getattr"):
            # Debian 12's Python 3.11.2 pickles a member of an enumeration as getattr(class, name).
            return _member
        found = _CLASSES.get((module_name, global_name))
        if found is None:
            raise pickle.UnpicklingError(f"{module_name}.{global_name} has no place in a message")
        return found


def _member(enumeration: type[Enum], name: str) -> Enum:
    """Return a member of an enumeration, and nothing else that getattr would."""
    if not issubclass(enumeration, Enum):
        raise pickle.UnpicklingError(f"{enumeration} is no enumeration")
    return enumeration[name]
