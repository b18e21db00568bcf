"""Details from a target's recent health checks, beyond up or down, that selection uses."""

from collections.abc import Mapping
from enum import IntEnum
from types import MappingProxyType
from typing import Final, NamedTuple

from rrdns.model.targets import TargetKey


class Response(IntEnum):
    """How a target responds to sending mail servers, ordered from best to worst.

    DEFERS costs a sender a second, REJECTS may bounce its mail or leave it stuck, and SILENT (no
    connection, or no reply) can never accept any.
    """

    ACCEPTS = 0
    DEFERS = 1
    REJECTS = 2
    SILENT = 3


class Condition(NamedTuple):
    """The circumstances of one target. The defaults are those of a target without any.

    `response`: how it fails while it is down.
    `is_unchecked`: it has no verdict, because this machine cannot send its checks.
    `is_draining`: its agent asks for a drain.
    `is_full`: its last failure was a 421, and it passed a check in the last minute.
    `was_busy`: it recovered from a 421 in the last minutes, which is a sign of load.
    `is_damped`: flap damping wants it out of the answers.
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
