"""Tracks flap damping and load indicators of the targets in a running server."""

import logging
import time
from collections.abc import Callable, Iterable, Mapping

from rrdns.health.conditions import FLAP_REASONS, ConditionTracker
from rrdns.health.events import describe_key
from rrdns.health.state import TargetState
from rrdns.model.conditions import Conditions
from rrdns.model.settings import Config
from rrdns.model.targets import ProbeSettings, Reason, Target, TargetKey
from rrdns.selection.overrides import override_of
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher
from rrdns.table.table import Table

_log = logging.getLogger("rrdns.health")


class TargetConditions(Component):
    """Tracks which targets are flapping or overloaded, from this server's own health checks.

    `on_change` is called before changed conditions are published.
    """

    def __init__(self, publisher: Publisher) -> None:
        self.tracker = ConditionTracker()
        self.on_change: Callable[[], None] = lambda: None
        self._publisher = publisher
        self._targets: tuple[Target, ...] = ()
        self._settings: Mapping[TargetKey, ProbeSettings] = {}
        self.adopt(publisher.config)
        publisher.listen(self._on_publish)

    def adopt(self, config: Config) -> None:  # noqa: ARG002 - its index has the targets
        """Track this configuration's targets; those that remain keep their damping state."""
        if self._publisher.index.targets is not self._targets:
            self._targets = self._publisher.index.targets
            self._settings = {target.key: target.settings for target in self._targets}
            self.tracker.keep_only(self._settings)

    def observe(
        self, states: Mapping[TargetKey, TargetState], failures: Iterable[tuple[TargetKey, Reason]]
    ) -> bool:
        """Process new target states and failed checks; return whether any condition changed."""
        before = self.tracker.conditions
        failed = {key for key, reason in failures if reason in FLAP_REASONS}
        self.tracker.observe(states, failed, self._settings, time.monotonic())
        self._release_overridden()
        return self._note_changes(before)

    def _on_publish(self, _before: Table, _after: Table) -> None:
        before = self.tracker.conditions
        self._release_overridden()
        # Do not request another publish for targets whose damping has just ended: an override
        # already decides whether they are in the answers.
        self._note_changes(before)

    def _release_overridden(self) -> None:
        """Forget the failures of overridden targets: an operator is working on them."""
        overrides = self._publisher.table.snapshot.overrides
        hosts = self._publisher.index.hosts_by_target
        if overrides:
            self.tracker.forget_flaps(
                key
                for key in self.tracker.flaps
                for host in hosts.get(key, ())
                for member in host.members
                if member.target.key == key and override_of(overrides, member.node, member.role)
            )

    def _note_changes(self, before: Conditions) -> bool:
        after = self.tracker.conditions
        if after is before:
            return False
        had, has = ({key for key, one in each.items() if one.is_damped} for each in (before, after))
        for key in has - had:
            _log.warning(
                "event=target_damped %s: the address is flapping; it counts as healthy again once"
                " it has passed its checks for a while",
                describe_key(key),
            )
        for key in had - has:
            _log.info("event=target_undamped %s", describe_key(key))
        self.on_change()
        return True
