"""What one secondary was told and asked of a zone, and the socket for both."""

import asyncio
import contextlib
import ipaddress
import socket
from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum, auto

from rrdns.dns.tsig import Chain
from rrdns.features.secondaries.differences import serial_of
from rrdns.model.settings import Endpoint
from rrdns.model.zones import RRset

MOST_UNDER_WAY = 100
FEWEST_UNDER_WAY = 10
PROMPT_SECONDS = 1.0
# After this many prompt ones there is room for one more.
PROMPT_FOR_MORE = 4
# A zone that takes longer than this keeps nobody waiting, until there are very many of them.
_LATE_SECONDS = 60.0


class Width:
    """How many `zones` of a long list a secondary is told of before it has them.

    News waits behind them there. So there are fewer if one takes it longer than a second.
    """

    def __init__(self) -> None:
        self.zones = MOST_UNDER_WAY // 4
        self._prompt = 0
        self._halved_at = float("-inf")

    def note(self, seconds: float, now: float) -> None:
        """Take note of how long a secondary took for a zone, up to a time in seconds."""
        if seconds < PROMPT_SECONDS:
            self._prompt += 1
            if self._prompt % PROMPT_FOR_MORE == 0:
                self.zones = min(self.zones + 1, MOST_UNDER_WAY)
        elif now - self._halved_at > PROMPT_SECONDS:
            # Those that are under way already say nothing new.
            self._halved_at = now
            self.zones = max(self.zones // 2, FEWEST_UNDER_WAY)


class Stage(Enum):
    """How far it is with a zone: what was sent last, or came back."""

    ASKED = auto()
    TOLD = auto()
    ANSWERED = auto()
    BEHIND = auto()


@dataclass(frozen=True, slots=True)
class OpenZone:
    """A zone that the secondary is told or asked of: the message, and what its answer is signed by.

    After `delay_seconds` more the next step follows.
    """

    soa: RRset
    ident: int
    message: bytes
    chain: Chain | None
    made_at: float
    timer: asyncio.TimerHandle
    delay_seconds: float
    stage: Stage
    is_told: bool

    @property
    def serial(self) -> int:
        """Our serial of the zone, which the secondary is to have."""
        return serial_of(self.soa.rdatas[0])

    @property
    def is_late(self) -> bool:
        """Whether the secondary has not taken the zone for more than a minute."""
        return self.delay_seconds >= _LATE_SECONDS


def socket_to(endpoint: Endpoint, source: str | None) -> socket.socket:
    """Return a socket for messages to a secondary, from an address if there is one."""
    family = socket.AF_INET6 if ":" in endpoint.address else socket.AF_INET
    made = socket.socket(family, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK | socket.SOCK_CLOEXEC)
    if source is not None:
        # An address that has gone from this machine is no reason to tell nobody.
        with contextlib.suppress(OSError):
            made.bind((source, 0))
    return made


def source_for(place: Endpoint, listen: Iterable[Endpoint]) -> str | None:
    """Return the address that a secondary knows us by: the first single one that we listen on."""
    other = ipaddress.ip_address(place.address)
    for endpoint in listen:
        address = ipaddress.ip_address(endpoint.address)
        is_reachable = address.is_loopback == other.is_loopback
        if address.version == other.version and is_reachable and not address.is_unspecified:
            return endpoint.address
    return None
