"""The overrides of all operators: what this server knows, and what etcd has."""

from collections.abc import Iterator, Mapping

from rrdns.features.cluster.etcd import Item
from rrdns.features.cluster.override_records import Record, Records, decode, place_of, settle
from rrdns.selection.overrides import Place


class SharedOverrides:
    """The last override for each place.

    `known` has those that this server follows, `synced` those that etcd had when it was last seen,
    and `revisions` under which revision that was (0: not at all).
    """

    def __init__(self) -> None:
        self.known: dict[Place, Record] = {}
        self.synced: dict[Place, Record] = {}
        self.revisions: dict[Place, int] = {}
        # What is being written at the moment.
        self._sent: dict[Place, Record] = {}

    def are_shared(self, records: Records) -> bool:
        """Return whether etcd has these overrides."""
        return all(record.is_same(self.synced.get(place)) for place, record in records.items())

    def unshared(self) -> Iterator[tuple[Place, Record, int]]:
        """Yield what etcd lacks, with the revision to replace, until etcd has it (see `note`)."""
        for place, record in list(self.known.items()):
            # Another override may have come while this one was written.
            while self.known[place] is record and not record.is_same(self.synced.get(place)):
                self._sent[place] = record
                yield place, record, self.revisions.get(place, 0)
                self._sent.pop(place, None)

    def note(self, place: Place, item: Item | None) -> Record | None:
        """Remember what etcd has for a place, and return it."""
        record = None if item is None else decode(item.value)
        self.revisions[place] = 0 if item is None else item.revision
        if record is None:
            self.synced.pop(place, None)
        else:
            self.synced[place] = record
        return record

    def refresh(self, records: Records) -> None:
        """Have overrides written anew, with the times of now."""
        for place, record in records.items():
            if record.is_same(self.synced.get(place)):
                self.known[place] = record
                del self.synced[place]

    def follow(self, text: str, item: Item | None) -> tuple[Place, Record] | None:
        """Take over a change in etcd; returns the override if it is a new one."""
        place = place_of(text)
        if place is None or (item and item.revision <= self.revisions.get(place, 0)):
            # Late news: this server has read or replaced it since.
            return None
        record = self.note(place, item)
        known = self.known.get(place), self._sent.get(place)
        # What this server just wrote is no news to it, also when it has another override by now.
        if record is None or any(map(record.is_same, known)):
            return None
        self.known[place] = record
        return place, record

    def catch_up(self, items: Mapping[str, Item]) -> Records:
        """Compare everything in etcd with what is known; returns what is new here."""
        synced, self.synced = self.synced, {}
        revisions, self.revisions = self.revisions, {}
        self._sent.clear()
        for text, item in items.items():
            if (place := place_of(text)) is not None:
                self.note(place, item)
        # A revision that went back is older data, from a backup: what changed there is no news.
        since = {
            place: record
            for place, record in synced.items()
            if self.revisions.get(place, 0) >= revisions.get(place, 0)
        }
        new = settle(self.known, since, self.synced).follow
        self.known.update(new)
        return new
