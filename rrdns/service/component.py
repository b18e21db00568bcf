"""The interface between a running server and its components, in the core and in features."""

from collections.abc import Iterable, Mapping
from contextlib import AsyncExitStack
from typing import Protocol

from rrdns.health.state import TargetState
from rrdns.model.assessment import Assessments
from rrdns.model.settings import Config
from rrdns.model.state_files import StateFileProblem
from rrdns.model.targets import TargetKey
from rrdns.selection.overrides import OverrideResult
from rrdns.status.feature_status import FeatureStatus
from rrdns.status.troubles import Trouble


class Component(Protocol):
    """One component of a running server. Only the component itself changes its state.

    A subclass defines only the methods that it needs. Unless they say otherwise, methods are called
    on the main event loop and must not block it. `status` and the methods below it are called only
    for features, and `status` for the core components that `Service.view` lists.
    """

    async def start(self, stack: AsyncExitStack) -> None:  # noqa: ARG002 - for subclasses
        """Start, and register the cleanup on `stack`, so that components stop in reverse order.

        Read the active configuration from the publisher. If a reload enables a feature, its
        component starts under the old configuration, and then adopts the new one. Raises StartError
        if the server must not run without this component.
        """
        return

    def adopt(self, config: Config) -> None:  # noqa: ARG002 - for subclasses
        """Switch to a new configuration, before its table is published.

        This can be called before `start`. A component is not stopped when a reload removes its
        feature from the configuration, so it must become idle in this method.
        """
        return

    def troubles(self) -> Iterable[Trouble]:
        """Return the faults of this component; each makes `/healthz` fail."""
        return ()

    def state_files(self) -> Iterable[StateFileProblem]:
        """Return the problems with state files. Called in any thread."""
        return ()

    def status(self) -> FeatureStatus:
        """Return what the feature adds to the status JSON, the status page and the metrics."""
        return FeatureStatus()

    def observe(self, states: Mapping[TargetKey, TargetState]) -> None:  # noqa: ARG002
        """Take note of new health check results, before they are published."""
        return

    def decide(self, assessments: Assessments) -> Assessments:
        """Return the assessments that count, given this server's own. Called in any thread."""
        return assessments

    async def after_override(self, done: OverrideResult) -> OverrideResult:
        """Add to the result of an operator's override, which the answers already reflect."""
        return done
