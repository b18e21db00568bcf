"""The messages between the server and its checker, and their channel.

Each message is a length-prefixed pickle of frozen data. The checker talks to untrusted peers, so
unpickling is restricted to plain values and the classes in `_CLASSES`.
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
_MAX_BYTES: Final = 256 * 1024 * 1024

# The slow-check states last transmitted for each target, so that unchanged ones can be omitted.
_SlowStates = dict[TargetKey, Mapping[CheckKind, CheckState]]


@dataclass(frozen=True, slots=True)
class Watch:
    """The server's request: check exactly these targets from now on.

    - `used_by` names the nodes that use each target, for the log.
    - `states` are the known target states, from which a new checker continues.
    - `user` is the account to switch to, or None to keep the current one.
    - `level` is the log level.
    """

    targets: tuple[Target, ...]
    used_by: Mapping[TargetKey, str]
    added_by_reload: bool
    concurrency: int
    states: Mapping[TargetKey, TargetState] = field(default_factory=dict)
    user: str | None = None
    level: int = 0


@dataclass(frozen=True, slots=True)
class ProbeNow:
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
    """The changes since the checker's previous report; sent twice a second, even if empty.

    - `states` has the target states that changed.
    - `failures` counts the failed checks since the previous report.
    - `voided` counts the discarded results since the previous report.
    - `troubles` describes problems that prevent health checks from producing results.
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
        """Whether the channel is connected and its write buffer is empty."""
        return self._transport is not None and not self._transport.get_write_buffer_size()

    def send(self, message: Watch | ProbeNow | Report) -> None:
        """Send a message; never blocks."""
        if self._transport is not None:
            plain = _plain(message, self._slow) if type(message) is Report else message
            data = pickle.dumps(plain, pickle.HIGHEST_PROTOCOL)
            self._transport.write(_LENGTH.pack(len(data)) + data)

    def close(self) -> None:
        """Close this end of the channel."""
        if self._transport is not None:
            self._transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Store the transport of the new connection, for sending messages."""
        assert isinstance(transport, asyncio.Transport)  # noqa: S101 - what the loop passes
        self._transport = transport

    def data_received(self, data: bytes) -> None:
        """Buffer the received bytes, and call `on_message` for each complete message."""
        received = self._received
        received += data
        while len(received) >= _LENGTH.size:
            [size] = _LENGTH.unpack_from(received)
            end = _LENGTH.size + size
            if size > _MAX_BYTES:
                self.close()
                return
            if len(received) < end:
                return
            message = bytes(received[_LENGTH.size : end])
            del received[:end]
            decoded = _Reader(io.BytesIO(message)).load()
            self._on_message(_report(self._slow, *decoded) if type(decoded) is tuple else decoded)

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002
        """Call `on_lost`, because the other process has closed the channel."""
        self._transport = None
        self._on_lost()


# Unpickling classes and enum members is slow, and would delay failover. So the states in a report
# are sent as plain tuples, and slow-check states only when they have changed.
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
    (module.__name__, name): cls
    for module in (slowdown, state, targets, sys.modules[__name__])
    for name, cls in vars(module).items()
    if isinstance(cls, type) and cls.__module__ == module.__name__
}


class _Reader(pickle.Unpickler):
    def find_class(self, module_name: str, global_name: str) -> Any:
        """Return a class that is allowed in messages; raises UnpicklingError for any other."""
        if (module_name, global_name) == ("builtins", "getattr"):
            # Debian 12's Python 3.11.2 pickles a member of an enumeration as getattr(class, name).
            return _member
        cls = _CLASSES.get((module_name, global_name))
        if cls is None:
            raise pickle.UnpicklingError(f"{module_name}.{global_name} is not allowed in a message")
        return cls


def _member(enumeration: type[Enum], name: str) -> Enum:
    """Look up an enum member: a safe replacement for getattr during unpickling."""
    if not issubclass(enumeration, Enum):
        raise pickle.UnpicklingError(f"{enumeration} is no enumeration")
    return enumeration[name]
