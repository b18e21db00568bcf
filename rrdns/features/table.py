"""The table of optional features: configuration key -> package.

To add a feature, add a package here and a row to `FEATURES`. The core finds the feature's modules
by their names:

- `service.py` is imported when a start or a reload first meets the feature's key. Its function
  `create(context)` returns the feature's `Component` (see `rrdns.service.component`). A feature
  without that function has no component, and the core calls it through hooks only.
- `routes.py` has `add_routes(routes, site)`, and `web.py` has `metrics()`. These routes and metrics
  exist even if the feature is unused.
"""

from collections.abc import Callable
from importlib import import_module
from types import ModuleType
from typing import NamedTuple

from rrdns.features.alerts.model import ALERTS
from rrdns.features.audit.model import AUDIT
from rrdns.features.cluster.model import CLUSTER
from rrdns.features.delegation.model import MONITOR
from rrdns.features.dnssec.model import SIGNED_ZONES_FILE
from rrdns.features.mta_sts.model import POLICIES
from rrdns.features.peers.model import PEERS
from rrdns.model.settings import Config


class Feature(NamedTuple):
    """One row of the table of optional features.

    - `key` is the configuration key that turns the feature on.
    - `is_used` returns whether a Config has that key.
    - `entry` is the module that a server imports for the feature.
    - `starts_early` starts the feature's component before DNS queries are served.
    - `state_file` names a file of the state directory. If that file exists, startup loads the
      feature even without its key, so that the file is checked and updated.
    - `has_routes` and `has_metrics` say that it has a `routes.py`, and `metrics()` in `web.py`.
    """

    key: str
    package: str
    is_used: Callable[[Config], bool]
    entry: str = "service"
    starts_early: bool = False
    state_file: str | None = None
    has_routes: bool = False
    has_metrics: bool = False

    def module(self, name: str) -> ModuleType:
        """Import a module of the feature's package. This reads files, so it can block."""
        return import_module(f"{__package__}.{self.package}.{name}")


def _has_acme_key(config: Config) -> bool:
    return config.transfers is not None and config.transfers.acme is not None


def _has_hosted_zones(config: Config) -> bool:
    # Zones from primaries arrive without a reload.
    return bool(config.intake.feeds) or any(config.hosted_zones())


def _receives_notify(config: Config) -> bool:
    # The feature `primaries` is also loaded if only `transfers` is set, because it logs NOTIFY
    # messages that have a wrong TSIG key.
    return bool(config.intake.feeds) or config.transfers is not None


def _has_tlsa(config: Config) -> bool:
    return any(host.tlsa for host in config.hosts())


# Components start in this order, so a feature comes after the features that it uses.
FEATURES = (
    Feature("dnssec", "dnssec", lambda config: bool(config.signed), entry="component",
            starts_early=True, state_file=SIGNED_ZONES_FILE, has_routes=True, has_metrics=True),
    Feature("zones.*.hosts.*.tlsa", "dane", _has_tlsa,
            starts_early=True, state_file="tlsa.json", has_metrics=True),
    Feature("cluster", "cluster", lambda config: CLUSTER.of(config) is not None,
            starts_early=True, has_metrics=True),
    Feature("transfers", "secondaries", lambda config: config.transfers is not None,
            has_metrics=True),
    Feature("acme", "acme", _has_acme_key, has_routes=True),
    Feature("domains.*.primaries", "primaries", _receives_notify),
    Feature("domains.*.zone_files", "hosted_zones", _has_hosted_zones,
            state_file="zone-files.sqlite"),
    Feature("audit", "audit", lambda config: AUDIT.of(config).resolver is not None,
            has_routes=True, has_metrics=True),
    Feature("peers", "peers", lambda config: PEERS.of(config) != PEERS.default,
            state_file="others.json", has_routes=True, has_metrics=True),
    Feature("monitor_delegation", "delegation", lambda config: MONITOR.of(config) is not None),
    Feature("alerts", "alerts", lambda config: ALERTS.of(config) != ALERTS.default,
            has_routes=True),
    Feature("domains.*", "domain_sources", lambda config: bool(config.sources.others),
            entry="polling"),
    Feature("profiles.*.mta_sts", "mta_sts", lambda config: bool(POLICIES.of(config)),
            entry="config", has_routes=True),
)  # fmt: skip
