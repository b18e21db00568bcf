"""Stores the precomputed signatures of listed domains in the state directory."""

from collections.abc import Iterator
from hashlib import blake2b
from pathlib import Path

from rrdns.model.presignatures import LAYOUT_BYTES, NO_PRESIGNATURES, Presignatures
from rrdns.store.files import replace_file
from rrdns.store.guard import guard

FILE_NAME = "seals"
_FORMAT = b"rrdns seals 1\n"
_DIGEST_BYTES = 16
_LENGTH_BYTES = 2


class PresignatureFile:
    """The state file of precomputed signatures: a header, an entry per domain, and a digest."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / FILE_NAME

    def load(self, unix_time: int) -> Presignatures:
        """Return the stored signatures that have not expired at `unix_time`.

        An unreadable file yields none, so all domains are signed again.
        """
        body = guard(self.path).load(self._read, log_event="event=seals_unreadable")
        if body is None:
            return NO_PRESIGNATURES
        records = [record for record in _records(body) if _end(record) > unix_time]
        return Presignatures.of(records, len(records))

    def _read(self) -> bytes:
        content = self.path.read_bytes()
        body = content[:-_DIGEST_BYTES]
        if not content.startswith(_FORMAT) or content[len(body) :] != _digest(body):
            raise ValueError("it is damaged")
        return body

    def save(self, presignatures: Presignatures) -> None:
        """Replace the file. Raises OSError."""
        # Append to one buffer, so that the large content is in memory only once.
        content = bytearray(_FORMAT)
        for record in presignatures:
            content += len(record).to_bytes(_LENGTH_BYTES, "big")
            content += record
        content += _digest(content)
        with guard(self.path).writing(self._read):
            replace_file(self.path, content)


def _digest(body: bytes | bytearray) -> bytes:
    return blake2b(body, digest_size=_DIGEST_BYTES).digest()


def _records(body: bytes) -> Iterator[bytes]:
    start = len(_FORMAT)
    while start < len(body):
        end = start + _LENGTH_BYTES + int.from_bytes(body[start : start + _LENGTH_BYTES], "big")
        yield body[start + _LENGTH_BYTES : end]
        start = end


def _end(record: bytes) -> int:
    """Return when the signatures of a record expire, in unix seconds."""
    start = record.index(0) + 1 + LAYOUT_BYTES
    return int.from_bytes(record[start : start + 4], "big")
