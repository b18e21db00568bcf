"""Synchronizes operators' overrides between this server and etcd."""

from collections.abc import Iterable, Iterator, Mapping

from rrdns.features.cluster.etcd import Item
from rrdns.features.cluster.override_records import Record, Records, decode, place_of, prevails
from rrdns.selection.overrides import NodeRole


class SharedOverrides:
    """The latest override for each node or role, locally and in etcd.

    - `applied`: the records that this server applies.
    - `synced`: the records last seen in etcd.
    - `revisions`: the etcd revision of each record's key, or 0 if the key is absent.
    """

    def __init__(self) -> None:
        self.applied: dict[NodeRole, Record] = {}
        self.synced: dict[NodeRole, Record] = {}
        self.revisions: dict[NodeRole, int] = {}
        # The places whose record in etcd needs the current age and remaining time.
        self._outdated: set[NodeRole] = set()

    def are_shared(self, places: Iterable[NodeRole]) -> bool:
        """Return whether etcd has the records that this server applies to these places."""
        return all(self.applied[place].is_same(self.synced.get(place)) for place in places)

    def unshared(self) -> Iterator[tuple[NodeRole, Record, int]]:
        """Yield each record to write to etcd, with the revision that it should replace.

        The caller passes each result to `follow`. A record that etcd lacks is written again: it
        must have been lost, because lifting an override writes an ``auto`` record.
        """
        for place in list(self.applied):
            while place in self._outdated or not self.are_shared([place]):
                self._outdated.discard(place)
                yield place, self.applied[place], self.revisions.get(place, 0)

    def refresh(self, records: Records) -> None:
        """Schedule synced records for rewriting with their current age and remaining time."""
        for place, record in records.items():
            if record.is_same(self.synced.get(place)):
                self.applied[place] = record
                self._outdated.add(place)

    def follow(self, text: str, item: Item | None) -> tuple[NodeRole, Record] | None:
        """Take the result of a watch event or a write; return the override if it is new here."""
        place = place_of(text)
        if place is None or (item and item.revision <= self.revisions.get(place, 0)):
            # Ignore the event if its key is invalid, or if this server has already seen its
            # revision.
            return None
        record = self._take(place, item, self.synced.get(place))
        return None if record is None else (place, record)

    def catch_up(self, items: Mapping[str, Item]) -> Records:
        """Reconcile with a full read of etcd, and return the overrides that are new here."""
        synced, self.synced = self.synced, {}
        revisions, self.revisions = self.revisions, {}
        self._outdated.clear()
        new = {}
        for text, item in items.items():
            if (place := place_of(text)) is None:
                continue
            # A lower revision means that etcd was restored from a backup. A key that is younger
            # than our revision was lost, and a member that was away may have written it again.
            # Then compare the overrides by their stamps, so that old data does not replace new.
            is_restored = not item.created <= revisions.get(place, item.revision) <= item.revision
            if record := self._take(place, item, None if is_restored else synced.get(place)):
                new[place] = record
        return new

    def _take(self, place: NodeRole, item: Item | None, before: Record | None) -> Record | None:
        """Note what etcd holds instead of `before`; apply and return it, unless ours stands."""
        theirs, ours = None if item is None else decode(item.value), self.applied.get(place)
        self.revisions[place] = 0 if item is None else item.revision
        self._outdated.discard(place)
        if theirs is None:
            self.synced.pop(place, None)
            return None
        self.synced[place] = theirs
        if ours is not None and (ours.is_same(theirs) or prevails(ours, before, theirs)):
            return None
        self.applied[place] = theirs
        return theirs
