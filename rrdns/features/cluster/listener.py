"""The callbacks through which cluster membership reports events to the server."""

from typing import Protocol

from rrdns.features.cluster.override_records import Record
from rrdns.model.targets import TargetKey
from rrdns.selection.overrides import Place


class Listener(Protocol):
    """Receives cluster events from `Membership`; called on the event loop."""

    def on_votes(self) -> None:
        """Handle a change of the other members' votes, or of the connection to etcd."""

    def on_wake(self, target: TargetKey) -> None:
        """Another member saw the first failure of a target."""

    def on_override(self, place: Place, record: Record) -> None:
        """Apply an override that an operator set on another member."""
