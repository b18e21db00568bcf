"""The other name servers of our zones, and what they answer otherwise.

Frozen data only.
"""

from enum import StrEnum
from typing import NamedTuple

from rrdns.model.settings import Endpoint


class OtherState(StrEnum):
    """How another name server is, with the words of metrics and the API."""

    SAME = "same"
    DIFFERS = "differs"
    SILENT = "silent"


class Kind(StrEnum):
    """What a difference is about, with the words of the API."""

    ZONE = "zone"
    KEY = "key"
    HOST = "host"
    DOMAIN = "domain"


class Difference(NamedTuple):
    """One name that two servers answer otherwise; `here` and `there` say what is answered."""

    kind: Kind
    name: str
    here: str
    there: str


class OtherServer(NamedTuple):
    """One other name server: `since` (unix seconds) is when it came into this state.

    `trouble` says why it counts as silent, `about` in words what the differences are about.
    """

    endpoint: Endpoint
    state: OtherState
    since: float
    differences: tuple[Difference, ...] = ()
    trouble: str | None = None
    about: tuple[str, ...] = ()
