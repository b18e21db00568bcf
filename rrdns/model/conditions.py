"""Details from a target's recent health checks, beyond up or down, that selection uses."""

from collections.abc import Mapping
from enum import IntEnum
from types import MappingProxyType
from typing import Final, NamedTuple

from rrdns.model.targets import TargetKey


class Response(IntEnum):
    """How a target responds to sending mail servers, ordered from best to worst.

    - DEFERS: a temporary failure, which costs a sender a second.
    - REJECTS: the sender's mail may bounce or get stuck.
    - SILENT: no connection or no reply, so the target can never accept mail.
    """

    ACCEPTS = 0
    DEFERS = 1
    REJECTS = 2
    SILENT = 3


class Condition(NamedTuple):
    """Details of one target's recent health checks. The defaults describe a normal target.

    - `response` is how the target fails while it is down.
    - `is_unchecked`: it has no verdict, because this machine cannot send its health checks.
    - `is_draining`: its agent asks for a drain.
    - `is_full`: its last failure was a 421, and it passed a check in the last minute.
    - `was_busy`: it recovered from a 421 in the last minutes, which is a sign of load.
    - `is_damped`: flap damping asks for its removal from DNS.
    """

    response: Response = Response.SILENT
    is_unchecked: bool = False
    is_draining: bool = False
    is_full: bool = False
    was_busy: bool = False
    is_damped: bool = False


# Only targets whose condition is not ORDINARY have an entry.
Conditions = Mapping[TargetKey, Condition]
ORDINARY: Final = Condition()
NO_CONDITIONS: Final[Conditions] = MappingProxyType({})
