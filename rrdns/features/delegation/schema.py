"""The key `monitor_delegation`: true, false, or a mapping."""

from typing import Annotated

from rrdns.config import scalars
from rrdns.config.schema_reader import Model, PlainValidator
from rrdns.features.delegation.model import MonitorSettings
from rrdns.model.endpoints import Endpoint


class MonitorModel(Model):
    """`monitor_delegation`: how often and through which resolver the delegation is checked."""

    resolver: Annotated[Endpoint, PlainValidator(scalars.resolver)] | None = None
    interval: Annotated[float, PlainValidator(scalars.duration(1, scalars.DAY_SECONDS))] = (
        MonitorSettings().interval_seconds
    )


def monitor_settings(model: MonitorModel | None) -> MonitorSettings | None:
    """Return the settings, or None if the monitor is off."""
    return None if model is None else MonitorSettings(model.resolver, model.interval)
