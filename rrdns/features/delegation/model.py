"""The settings of `monitor_delegation`."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from rrdns.model.settings import Endpoint


@dataclass(frozen=True, slots=True)
class MonitorSettings:
    """The key `monitor_delegation`; without `resolver`, the audit's or the machine's is used."""

    resolver: "Endpoint | None" = None
    interval_seconds: float = 300.0
