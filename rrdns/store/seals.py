"""The file with the signatures that were made ahead for filtered domains."""

import logging
from collections.abc import Iterator
from hashlib import blake2b
from pathlib import Path

from rrdns.model.seals import LAYOUT_OCTETS, NO_SEALS, Seals
from rrdns.store.files import replace_file

_log = logging.getLogger("rrdns.store")

FILE_NAME = "seals"
_FORMAT = b"rrdns seals 1\n"
_DIGEST_OCTETS = 16
_LENGTH_OCTETS = 2


class SealFile:
    """The file `seals` of a state directory: the records of `model.seals`, and a digest."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / FILE_NAME

    def load(self, unix_time: int) -> Seals:
        """Return the seals whose signatures are valid at this time and later.

        Without them all is signed anew, so a damaged file is no more than logged.
        """
        try:
            octets = self.path.read_bytes()
        except FileNotFoundError:
            return NO_SEALS
        except OSError as error:
            _log.warning("event=seals_unreadable file=%s: %s", self.path, error.strerror)
            return NO_SEALS
        body = octets[:-_DIGEST_OCTETS]
        if not octets.startswith(_FORMAT) or octets[len(body) :] != _digest(body):
            _log.warning(
                "event=seals_unreadable file=%s: it is damaged; all domains are signed anew",
                self.path,
            )
            return NO_SEALS
        records = [record for record in _records(body) if _end(record) > unix_time]
        return Seals.of(records, len(records))

    def save(self, seals: Seals) -> None:
        """Replace the file. Raises OSError."""
        # There is one copy in memory, and no other beside it.
        content = bytearray(_FORMAT)
        for record in seals:
            content += len(record).to_bytes(_LENGTH_OCTETS, "big")
            content += record
        content += _digest(content)
        replace_file(self.path, content)


def _digest(body: bytes | bytearray) -> bytes:
    return blake2b(body, digest_size=_DIGEST_OCTETS).digest()


def _records(body: bytes) -> Iterator[bytes]:
    start = len(_FORMAT)
    while start < len(body):
        end = start + _LENGTH_OCTETS + int.from_bytes(body[start : start + _LENGTH_OCTETS], "big")
        yield body[start + _LENGTH_OCTETS : end]
        start = end


def _end(record: bytes) -> int:
    """Return when the signatures of a record expire, in unix seconds."""
    start = record.index(0) + 1 + LAYOUT_OCTETS
    return int.from_bytes(record[start : start + 4], "big")
