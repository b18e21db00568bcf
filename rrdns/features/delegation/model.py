"""The settings of `monitor_delegation`."""

from dataclasses import dataclass

from rrdns.model.endpoints import Endpoint
from rrdns.model.settings import Section


@dataclass(frozen=True, slots=True)
class MonitorSettings:
    """The settings of `monitor_delegation`.

    If `resolver` is not set, the resolver of the `audit` section or of this machine is used.
    """

    resolver: Endpoint | None = None
    interval_seconds: float = 300.0


MONITOR = Section[MonitorSettings | None]("monitor_delegation", None)
