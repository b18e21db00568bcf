"""Notifications by mail, command or webhook (`alerts`).

This feature evaluates the alert rules against the server's state every few seconds, and sends a
notification when an alert fires or resolves. It does not affect DNS answers. In a cluster, the
members tell each other which alerts they have sent.
"""

from typing import TYPE_CHECKING

from rrdns.features import Handle

if TYPE_CHECKING:
    from rrdns.features.alerts.service import Alerts

COMPONENT: Handle[Alerts] = Handle("alerts")
