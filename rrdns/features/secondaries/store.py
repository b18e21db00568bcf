"""The journals of the catalog and of hosted zones, so that IXFR continues after a restart."""

import struct
from collections.abc import Iterator, Mapping
from hashlib import blake2b
from pathlib import Path

from rrdns.features.primaries.versions import ZoneVersion, pack, unpack
from rrdns.features.secondaries.differences import Owned, followed
from rrdns.features.secondaries.model import NO_CHANGES, Change, Journal
from rrdns.model.names import Name
from rrdns.model.rrtypes import SOA
from rrdns.model.zones import RRset
from rrdns.store.files import replace_file
from rrdns.store.guard import guard

_FILE_NAME = "journals"
_FORMAT = b"rrdns journals 1\n"
_DIGEST_BYTES = 16
_LENGTH = struct.Struct("!I")


class JournalFile:
    """The state file `journals`: the records removed and added by each zone change."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / _FILE_NAME

    def load(self) -> dict[Name, Journal]:
        """Return the saved journals, or an empty dict if the file is missing or damaged.

        Without journals, secondaries simply get full transfers.
        """
        return guard(self.path).load(self._read) or {}

    def _read(self) -> dict[Name, Journal]:
        content = self.path.read_bytes()
        body = content[:-_DIGEST_BYTES]
        if not content.startswith(_FORMAT) or content[len(body) :] != _digest(body):
            raise ValueError("it is damaged")
        journals: dict[Name, Journal] = {}
        parts = _parts(body)
        for name, removed, added in zip(parts, parts, parts, strict=True):
            change = _change(unpack(removed), unpack(added))
            journals[name] = followed(journals.get(name, NO_CHANGES), change)
        return journals

    def save(self, journals: Mapping[Name, Journal]) -> None:
        """Replace the file atomically. Raises OSError."""
        content = bytearray(_FORMAT)
        for name, journal in journals.items():
            for change in journal.changes:
                sides = (change.before, change.removed), (change.after, change.added)
                for part in (name, *(_packed(soa, records) for soa, records in sides)):
                    content += _LENGTH.pack(len(part)) + part
        content += _digest(content)
        with guard(self.path).writing(self._read):
            replace_file(self.path, content)


def _packed(soa: bytes, records: tuple[Owned, ...]) -> bytes:
    rrsets = {(owner, rrset.rrtype): rrset for owner, rrset in records}
    return pack(ZoneVersion(RRset(SOA, 0, (soa,)), rrsets))


def _change(old: ZoneVersion, new: ZoneVersion) -> Change:
    removed, added = (
        tuple((owner, rrset) for (owner, _), rrset in side.rrsets.items()) for side in (old, new)
    )
    return Change(old.soa.rdatas[0], new.soa.rdatas[0], removed, added)


def _digest(body: bytes | bytearray) -> bytes:
    return blake2b(body, digest_size=_DIGEST_BYTES).digest()


def _parts(body: bytes) -> Iterator[bytes]:
    at = len(_FORMAT)
    while at < len(body):
        start = at + _LENGTH.size
        at = start + _LENGTH.unpack_from(body, at)[0]
        yield body[start:at]
