"""What one server writes into etcd about itself, as often as it changes."""

from collections.abc import Iterable, Mapping

from rrdns.features.cluster.etcd import Etcd
from rrdns.features.cluster.keys import Keys, target_text
from rrdns.model.targets import TargetKey, Verdict

_MOST_TOLD = _MOST_DAMPED = 10_000


class Ballot:
    """A server's votes, the targets that the others should check, and which overrides it has seen.

    `seen` is the revision of etcd up to which it follows all overrides, `told` has the common names
    of the alerts that it told for all. `damped` are the targets that its flap damping wants out.
    """

    def __init__(self, keys: Keys, name: str) -> None:
        self.votes: Mapping[TargetKey, Verdict] = {}
        self.wakes: set[TargetKey] = set()
        self.seen = 0
        self.told: frozenset[str] = frozenset()
        self.damped: frozenset[TargetKey] = frozenset()
        self._keys = keys
        self._name = name
        self._written: Mapping[TargetKey, Verdict] = {}
        self._written_notes: Mapping[str, bytes] = {}

    def begin_anew(self, known: Iterable[TargetKey] = ()) -> None:
        """Have all of it written again; of the `known` targets etcd has an older vote."""
        self._written = dict.fromkeys(known, Verdict.UNKNOWN)
        self._written_notes = {}

    async def write(self, etcd: Etcd, lease: int) -> None:
        """Write what has changed; raises EtcdError, and then it is still to be written."""
        votes, written, wakes = self.votes, self._written, self.wakes.copy()
        notes = {
            self._keys.seen(self._name): str(self.seen).encode(),
            self._keys.told(self._name): " ".join(sorted(self.told)[:_MOST_TOLD]).encode(),
            self._keys.damped(self._name): " ".join(
                map(target_text, sorted(self.damped)[:_MOST_DAMPED])
            ).encode(),
        }
        changes: dict[str, bytes | None] = {
            self._keys.vote(self._name, target): str(verdict).encode()
            for target, verdict in votes.items()
            if written.get(target) is not verdict
        }
        for target in written.keys() - votes.keys():
            changes[self._keys.vote(self._name, target)] = None
        changes.update({self._keys.wake(target): self._name.encode() for target in wakes})
        changes.update(notes.items() - self._written_notes.items())
        if changes:
            await etcd.write(changes, lease)
        self.wakes -= wakes
        # It may have begun anew meanwhile, and then all of this is to be written again.
        if self._written is written:
            self._written, self._written_notes = votes, notes
