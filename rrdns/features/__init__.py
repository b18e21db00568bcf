"""The table of optional features: configuration key -> package.

To add a feature, add a package here and a row to `FEATURES`. The core finds the feature's modules
by their names:

- `service.py` is imported when a start or a reload first meets the feature's key. Its function
  `create(context)` returns the feature's `Component` (see `rrdns.service.component`).
- `model.py` has plain values. The core may import it directly.
- `web.py` formats the status keys, metrics and routes that exist even if the feature is unused.
"""

from collections.abc import Callable
from importlib import import_module
from types import ModuleType
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from rrdns.model.settings import Config


class Feature(NamedTuple):
    """An optional feature: `key` turns it on, and `is_used` returns whether a Config has that key.

    A feature without `has_component` has no `service.py`: the core calls it through hooks only.
    """

    key: str
    package: str
    is_used: Callable[["Config"], bool]
    has_component: bool = True

    def module(self, name: str) -> ModuleType:
        """Import a module of the feature's package. This reads files, so it can block."""
        return import_module(f"{__name__}.{self.package}.{name}")


def _has_alerts(config: "Config") -> bool:
    return config.alerts != type(config.alerts)()


def _has_acme_key(config: "Config") -> bool:
    return config.transfers is not None and config.transfers.acme is not None


# Components start in this order, so a feature comes after the features that it uses.
FEATURES = (
    Feature("dnssec", "dnssec", lambda config: bool(config.signed)),
    Feature("zones.*.hosts.*.tlsa", "dane", lambda config: any(h.tlsa for h in config.hosts())),
    Feature("cluster", "cluster", lambda config: config.cluster is not None),
    Feature("transfers", "secondaries", lambda config: config.transfers is not None),
    Feature("acme", "acme", _has_acme_key),
    Feature("domains.*.primary", "primaries", lambda config: bool(config.intake.feeds)),
    Feature("domains.*.zone_files", "whole_zones", lambda config: any(config.whole_zones())),
    Feature("audit", "audit", lambda config: config.audit.resolver is not None),
    Feature("other_servers", "peers", lambda config: bool(config.other_servers)),
    Feature("alerts", "alerts", _has_alerts),
    Feature("domains", "domain_sources", lambda config: bool(config.sources.others), False),
    Feature("profiles.*.mta_sts", "mta_sts", lambda config: bool(config.mta_sts), False),
)
