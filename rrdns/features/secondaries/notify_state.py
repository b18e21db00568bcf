"""The per-zone state and the pacing of NOTIFY to one secondary, and its UDP socket."""

import asyncio
import contextlib
import ipaddress
import socket
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import Enum, auto

from rrdns.dns.tsig import Chain
from rrdns.features.secondaries.differences import serial_of
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import Name
from rrdns.model.serials import is_newer
from rrdns.model.zones import RRset

MAX_IN_FLIGHT = 100
MIN_IN_FLIGHT = 10
PROMPT_SECONDS = 1.0
# After this many fast transfers, one more bulk NOTIFY may be outstanding at a time.
PROMPT_FOR_MORE = 4
# A zone whose NOTIFY has been outstanding for this long no longer delays further bulk
# notifications. It counts only against the much higher limit on tracked zones.
_LATE_SECONDS = 60.0
# The time that a secondary gets to apply a transfer.
APPLY_SECONDS = 5.0


class NotifyWindow:
    """An adaptive window: `zones` is how many bulk notifications may be outstanding.

    Urgent changes queue behind them on the secondary, so the window is halved when a zone takes
    longer than a second to transfer.
    """

    def __init__(self) -> None:
        self.zones = MAX_IN_FLIGHT // 4
        self._prompt = 0
        self._halved_at = float("-inf")

    def note(self, seconds: float, now: float) -> None:
        """Adjust the limit on outstanding NOTIFYs after a zone took `seconds` to transfer."""
        if seconds < PROMPT_SECONDS:
            self._prompt += 1
            if self._prompt % PROMPT_FOR_MORE == 0:
                self.zones = min(self.zones + 1, MAX_IN_FLIGHT)
        elif now - self._halved_at > PROMPT_SECONDS:
            # Halve the limit at most once a second: the NOTIFYs in flight were sent under the old
            # limit.
            self._halved_at = now
            self.zones = max(self.zones // 2, MIN_IN_FLIGHT)


class Stage(Enum):
    """The last step for a zone: SOA queried, NOTIFY sent, acknowledged, or still outdated."""

    QUERIED = auto()
    NOTIFIED = auto()
    ANSWERED = auto()
    BEHIND = auto()


@dataclass(frozen=True, slots=True)
class PendingZone:
    """A zone with an outstanding NOTIFY or SOA query to one secondary.

    `chain` verifies the TSIG of the reply, and `delay_seconds` is the current retry interval.
    `gets_notify` says whether a NOTIFY has been sent.
    """

    soa: RRset
    ident: int
    message: bytes
    chain: Chain | None
    made_at: float
    timer: asyncio.TimerHandle
    delay_seconds: float
    stage: Stage
    gets_notify: bool

    @property
    def serial(self) -> int:
        """The local serial, which the secondary should reach."""
        return serial_of(self.soa.rdatas[0])

    @property
    def is_late(self) -> bool:
        """Whether the zone has been outstanding for more than a minute."""
        return self.delay_seconds >= _LATE_SECONDS


@dataclass(slots=True)
class _Transfer:
    serial: int
    made_at: float
    timer: asyncio.TimerHandle | None = None
    is_due: bool = False


class UnconfirmedTransfers:
    """The zones that a secondary has fetched, but has not yet been seen to serve.

    - `ask` is called with a zone once the secondary has had time to apply its transfer.
    - `unapplied`: the zones of which it still served an older version after that time, each with
      whether that has lasted for more than a minute. Fetching them again changes nothing here.
    """

    def __init__(self, ask: Callable[[Name], None]) -> None:
        self.unapplied: dict[Name, bool] = {}
        self._ask = ask
        self._oldest: dict[Name, _Transfer] = {}

    def __contains__(self, zone: Name) -> bool:
        return zone in self._oldest

    def __len__(self) -> int:
        return len(self._oldest)

    def note_transfer(self, zone: Name, serial: int) -> None:
        """Record a transfer, and schedule the query that confirms it."""
        loop = asyncio.get_running_loop()
        transfer = self._oldest.setdefault(zone, _Transfer(serial, loop.time()))
        if transfer.timer is None:
            transfer.timer = loop.call_later(APPLY_SECONDS, self._on_timer, zone)

    def _on_timer(self, zone: Name) -> None:
        transfer = self._oldest[zone]
        transfer.timer, transfer.is_due = None, True
        self._ask(zone)

    def note_older(self, zone: Name, serial: int | None) -> None:
        """Record that the secondary serves an outdated `serial`; None if the zone is not loaded."""
        transfer = self._oldest.get(zone)
        if transfer is None:
            return
        if serial is not None and not is_newer(transfer.serial, serial):
            self.forget(zone)
        elif transfer.is_due:
            seconds = asyncio.get_running_loop().time() - transfer.made_at
            self.unapplied[zone] = seconds >= _LATE_SECONDS

    def forget(self, zone: Name) -> None:
        """Stop waiting for a confirmation."""
        self.unapplied.pop(zone, None)
        transfer = self._oldest.pop(zone, None)
        if transfer is not None and transfer.timer is not None:
            transfer.timer.cancel()

    def clear(self) -> None:
        """Forget all zones."""
        for zone in list(self._oldest):
            self.forget(zone)


def socket_to(endpoint: Endpoint, source: str | None) -> socket.socket:
    """Return a non-blocking UDP socket for a secondary, bound to `source` if given."""
    family = socket.AF_INET6 if ":" in endpoint.address else socket.AF_INET
    sender = socket.socket(family, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK | socket.SOCK_CLOEXEC)
    if source is not None:
        # If the source address no longer exists on this machine, send from the default one.
        with contextlib.suppress(OSError):
            sender.bind((source, 0))
    return sender


def source_for(place: Endpoint, listen: Iterable[Endpoint]) -> str | None:
    """Return the source address for NOTIFY to the secondary at `place`, or None for any.

    A secondary accepts NOTIFY only from its primary's address, so use the first specific listening
    address that can reach it.
    """
    other = ipaddress.ip_address(place.address)
    for endpoint in listen:
        address = ipaddress.ip_address(endpoint.address)
        is_reachable = address.is_loopback == other.is_loopback
        if address.version == other.version and is_reachable and not address.is_unspecified:
            return endpoint.address
    return None
