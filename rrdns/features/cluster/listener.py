"""What a member of a cluster tells its server."""

from typing import Protocol

from rrdns.features.cluster.override_records import Record
from rrdns.model.targets import TargetKey
from rrdns.selection.overrides import Place


class Listener(Protocol):
    """What a member tells the server that it belongs to; called on the event loop."""

    def on_votes(self) -> None:
        """Others' votes changed, or whether they count."""

    def on_wake(self, target: TargetKey) -> None:
        """Another member saw the first failure of a target."""

    def on_override(self, place: Place, record: Record) -> None:
        """Another member's operator set an override."""
