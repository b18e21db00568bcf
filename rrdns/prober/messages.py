"""The messages between the server and its checker, and their channel.

Each message is a length-prefixed pickle of frozen data. The checker talks to untrusted peers, so
unpickling is restricted to plain values and the classes in `_CLASSES`.
"""

import asyncio
import io
import pickle
import struct
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from rrdns.health import check_state, damping, load, slowdown, state
from rrdns.health.state import TargetState
from rrdns.model import assessment, targets
from rrdns.model.targets import Reason, Target, TargetKey, Verdict

_LENGTH: Final = struct.Struct("!I")
_MAX_BYTES: Final = 256 * 1024 * 1024


@dataclass(frozen=True, slots=True)
class Watch:
    """The server's request: check exactly these targets from now on.

    - `used_by` names the nodes that use each target, for the log.
    - `states` are the states from which the checker starts for targets that are new to it.
    - `user` is the account to switch to, or None to keep the current one.
    - `level` is the log level.
    """

    targets: tuple[Target, ...]
    used_by: Mapping[TargetKey, str]
    concurrency: int
    states: Mapping[TargetKey, TargetState] = field(default_factory=dict)
    user: str | None = None
    level: int = 0


@dataclass(frozen=True, slots=True)
class ProbeNow:
    """The server's request: run this target's fast check, or all of its checks, now."""

    target: TargetKey
    all_checks: bool = False


@dataclass(frozen=True, slots=True)
class Overridden:
    """The server's notice that operators have set or lifted (None) overrides at the time `at`."""

    overrides: Mapping[TargetKey, Verdict | None]
    at: float


@dataclass(frozen=True, slots=True)
class Reset:
    """The server's notice that an operator has reset targets at the time `at`.

    `assessments` has, for each of them, the assessment that decided whether it was in DNS.
    """

    assessments: assessment.Assessments
    at: float


@dataclass(frozen=True, slots=True)
class Outvoted:
    """The server's notice that the cluster has outvoted the latest outage of a target.

    `was_alone` means that the cluster could not vote on the target's failures.
    """

    target: TargetKey
    was_alone: bool = False


Request = Watch | ProbeNow | Overridden | Outvoted | Reset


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
        self._transport: asyncio.Transport | None = None

    @property
    def is_clear(self) -> bool:
        """Whether the channel is connected and its write buffer is empty."""
        return self._transport is not None and not self._transport.get_write_buffer_size()

    def send(self, message: Request | Report) -> None:
        """Send a message; never blocks."""
        if self._transport is not None:
            data = pickle.dumps(message, pickle.HIGHEST_PROTOCOL)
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
            self._on_message(_Reader(io.BytesIO(message)).load())

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002
        """Call `on_lost`, because the other process has closed the channel."""
        self._transport = None
        self._on_lost()


_MODULES: Final = (assessment, check_state, damping, load, slowdown, state, targets)
_CLASSES: Final = {
    (module.__name__, name): cls
    for module in (*_MODULES, sys.modules[__name__])
    for name, cls in vars(module).items()
    if isinstance(cls, type) and cls.__module__ == module.__name__
}


class _Reader(pickle.Unpickler):
    def find_class(self, module_name: str, global_name: str) -> Any:
        """Return a class that is allowed in messages; raises UnpicklingError for any other."""
        cls = _CLASSES.get((module_name, global_name))
        if cls is None:
            raise pickle.UnpicklingError(f"{module_name}.{global_name} is not allowed in a message")
        return cls
