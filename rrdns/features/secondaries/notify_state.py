"""The per-zone state and the pacing of NOTIFY to one secondary, and its UDP socket."""

import asyncio
import contextlib
import ipaddress
import socket
from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum, auto

from rrdns.dns.tsig import Chain
from rrdns.features.secondaries.differences import serial_of
from rrdns.model.endpoints import Endpoint
from rrdns.model.zones import RRset

MAX_IN_FLIGHT = 100
MIN_IN_FLIGHT = 10
PROMPT_SECONDS = 1.0
# After this many fast transfers, one more bulk NOTIFY may be outstanding at a time.
PROMPT_FOR_MORE = 4
# A zone whose NOTIFY has been outstanding for this long no longer delays further bulk
# notifications. It counts only against the much higher limit on tracked zones.
_LATE_SECONDS = 60.0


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
