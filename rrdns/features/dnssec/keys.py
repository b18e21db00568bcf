"""DNSSEC keys, their timing metadata, and their text in BIND's file format.

The metadata says when a key is published, signs and is removed. The key files are thus the only
state: a second server with a copy of them signs identically. `key_import` parses them.
"""

import base64
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, fields
from functools import cached_property

from rrdns.features.dnssec.algorithms import MNEMONICS
from rrdns.features.dnssec.timestamps import stamp
from rrdns.model.names import Name, labels, to_text
lazy from rrdns.features.dnssec.key_pairs import Pair, open_pair, public_key_bytes

_SECURE_ENTRY_POINT = 0x0001
_PROTOCOL = 3
_PLAIN = frozenset(b"abcdefghijklmnopqrstuvwxyz0123456789-_")


@dataclass(frozen=True, slots=True)
class Timing:
    """The times of a key, in unix seconds; None means never. The field names follow BIND.

    - `publish` to `delete`: the key is in the DNSKEY RRset.
    - `activate` to `inactive`: the key signs.
    - `sync_publish` to `sync_delete`: the key is in the CDS and CDNSKEY RRsets.
    - `ds_publish`: when the key's DS was seen at the parent.
    """

    created: int | None = None
    publish: int | None = None
    activate: int | None = None
    inactive: int | None = None
    delete: int | None = None
    ds_publish: int | None = None
    sync_publish: int | None = None
    sync_delete: int | None = None


TAGS = {
    "created": "Created",
    "publish": "Publish",
    "activate": "Activate",
    "inactive": "Inactive",
    "delete": "Delete",
    "ds_publish": "DSPublish",
    "sync_publish": "SyncPublish",
    "sync_delete": "SyncDelete",
}


@dataclass(frozen=True)
class Key:
    """One key pair of a zone, or of the domains of a profile (owner ``<profile>.profile.``).

    `private` has 32 bytes. Raises ValueError for an unknown algorithm or an invalid key.
    """

    owner: Name
    flags: int
    algorithm: int
    private: bytes = field(repr=False)
    timing: Timing = Timing()

    def __post_init__(self) -> None:
        _ = self.pair

    def __getstate__(self) -> dict[str, object]:
        """Pickle only the fields: the cached `cryptography` object cannot be pickled."""
        return {each.name: getattr(self, each.name) for each in fields(self)}

    @cached_property
    def pair(self) -> Pair:
        """The private key as an object of the `cryptography` library."""
        return open_pair(self.algorithm, self.private)

    @cached_property
    def dnskey(self) -> bytes:
        """The RDATA of its DNSKEY record (RFC 4034, section 2.1)."""
        start = self.flags.to_bytes(2, "big") + bytes([_PROTOCOL, self.algorithm])
        return start + public_key_bytes(self.pair)

    @cached_property
    def tag(self) -> int:
        """The key tag, which identifies the key in DS and RRSIG records."""
        return tag_of(self.dnskey)

    @property
    def is_entry_point(self) -> bool:
        """Whether the parent's DS may point to this key: it is a KSK, or the only key (CSK)."""
        return bool(self.flags & _SECURE_ENTRY_POINT)

    def is_published(self, now: int) -> bool:
        """Return whether the key is in the DNSKEY RRset.

        As in BIND, a key with an Activate time but no Publish time counts as published all along.
        """
        since = self.timing.publish
        if since is None and self.timing.activate is not None:
            since = 0
        return _within(self.timing, since, self.timing.delete, now)

    def is_active(self, now: int) -> bool:
        """Return whether the key signs."""
        return self.is_published(now) and _within(
            self.timing, self.timing.activate, self.timing.inactive, now
        )

    @property
    def file_stem(self) -> str:
        """The name of the key's files, without .key or .private."""
        return file_stem(self.owner, self.algorithm, self.tag)

    def public_text(self) -> str:
        """Return the text of the key's .key file."""
        kind = "key-signing" if self.is_entry_point else "zone-signing"
        owner = to_text(self.owner)
        lines = [f"; This is a {kind} key, keyid {self.tag}, for {owner}"]
        lines += [f"; {line}" for line in _timing_lines(self.timing)]
        public = base64.b64encode(self.dnskey[4:]).decode()
        lines.append(f"{owner} IN DNSKEY {self.flags} {_PROTOCOL} {self.algorithm} {public}")
        return "\n".join(lines) + "\n"

    def private_text(self) -> str:
        """Return the text of the key's .private file, which must be kept secret."""
        lines = [
            "Private-key-format: v1.3",
            f"Algorithm: {self.algorithm} ({MNEMONICS[self.algorithm]})",
            f"PrivateKey: {base64.b64encode(self.private).decode()}",
            *_timing_lines(self.timing),
        ]
        return "\n".join(lines) + "\n"


def tag_of(dnskey: bytes) -> int:
    """Return the key tag of a DNSKEY record's RDATA (RFC 4034, appendix B)."""
    total = sum(byte if index & 1 else byte << 8 for index, byte in enumerate(dnskey))
    return total + (total >> 16) & 0xFFFF


def file_stem(owner: Name, algorithm: int, tag: int) -> str:
    """Return the name of a key's files, without .key or .private."""
    return f"K{_file_text(owner)}+{algorithm:03}+{tag:05}"


def _within(timing: Timing, start: int | None, end: int | None, now: int) -> bool:
    if timing == Timing():
        return True  # A key without timing metadata is always in use.
    return start is not None and start <= now and (end is None or now < end)


def _timing_lines(timing: Timing) -> list[str]:
    times = {tag: getattr(timing, name) for name, tag in TAGS.items()}
    return [f"{tag}: {stamp(time)}" for tag, time in times.items() if time is not None]


def changes(keys: Iterable[Key]) -> Iterator[int]:
    """Yield the times at which the role of a zone's keys changes, in unix seconds."""
    for key in keys:
        times = (getattr(key.timing, each.name) for each in fields(Timing))
        yield from (time for time in times if time is not None)


def last_change(keys: Iterable[Key], now: int) -> int:
    """Return the latest timing event of any key up to `now`, or 0 if there is none."""
    return max((time for time in changes(keys) if time <= now), default=0)


def _file_text(owner: Name) -> str:
    # Like BIND, escape bytes that are unsafe in a file name as %XX.
    texts = (
        "".join(chr(byte) if byte in _PLAIN else f"%{byte:02X}" for byte in label)
        for label in labels(owner)
    )
    return "".join(f"{text}." for text in texts) or "."
