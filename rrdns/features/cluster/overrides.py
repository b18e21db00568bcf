"""Synchronizes operators' overrides between this server and etcd."""

from collections.abc import Iterator, Mapping

from rrdns.features.cluster.etcd import Item
from rrdns.features.cluster.override_records import Record, Records, decode, place_of, settle
from rrdns.selection.overrides import Place


class SharedOverrides:
    """The latest override for each node or role, locally and in etcd.

    - `applied`: the records that this server applies.
    - `synced`: the records last seen in etcd.
    - `revisions`: the etcd revision of each record's key, or 0 if the key is absent.
    """

    def __init__(self) -> None:
        self.applied: dict[Place, Record] = {}
        self.synced: dict[Place, Record] = {}
        self.revisions: dict[Place, int] = {}
        # The records whose write to etcd is in flight.
        self._sent: dict[Place, Record] = {}

    def are_shared(self, records: Records) -> bool:
        """Return whether these overrides have been written to etcd."""
        return all(record.is_same(self.synced.get(place)) for place, record in records.items())

    def unshared(self) -> Iterator[tuple[Place, Record, int]]:
        """Yield each record missing from etcd, with the revision that it should replace.

        A record is yielded repeatedly until the caller reports a successful write with `note`.
        """
        for place, record in list(self.applied.items()):
            # Stop retrying if a newer override replaced this one during the write.
            while self.applied[place] is record and not record.is_same(self.synced.get(place)):
                self._sent[place] = record
                yield place, record, self.revisions.get(place, 0)
                self._sent.pop(place, None)

    def note(self, place: Place, item: Item | None) -> Record | None:
        """Record the item that etcd holds for a node or role, and return it decoded."""
        record = None if item is None else decode(item.value)
        self.revisions[place] = 0 if item is None else item.revision
        if record is None:
            self.synced.pop(place, None)
        else:
            self.synced[place] = record
        return record

    def refresh(self, records: Records) -> None:
        """Schedule synced records for rewriting with their current age and remaining time."""
        for place, record in records.items():
            if record.is_same(self.synced.get(place)):
                self.applied[place] = record
                del self.synced[place]

    def follow(self, text: str, item: Item | None) -> tuple[Place, Record] | None:
        """Apply a watch event for an override key; return the override if it is new here."""
        place = place_of(text)
        if place is None or (item and item.revision <= self.revisions.get(place, 0)):
            # Ignore the event if its key is invalid, or if this server has already seen its
            # revision.
            return None
        record = self.note(place, item)
        own_records = self.applied.get(place), self._sent.get(place)
        # Ignore the echo of our own write, even if a newer local override exists by now.
        if record is None or any(map(record.is_same, own_records)):
            return None
        self.applied[place] = record
        return place, record

    def catch_up(self, items: Mapping[str, Item]) -> Records:
        """Reconcile with a full read of etcd, and return the overrides that are new here."""
        synced, self.synced = self.synced, {}
        revisions, self.revisions = self.revisions, {}
        self._sent.clear()
        for text, item in items.items():
            if (place := place_of(text)) is not None:
                self.note(place, item)
        # A lower revision means that etcd was restored from a backup. Compare its overrides
        # with ours by the time at which they were set, so that old data does not replace new.
        since = {
            place: record
            for place, record in synced.items()
            if self.revisions.get(place, 0) >= revisions.get(place, 0)
        }
        new = settle(self.applied, since, self.synced).follow
        self.applied.update(new)
        return new
