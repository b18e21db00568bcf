"""The file of serials: what was served of each zone last, so that a restart continues after it.

Beside it is a log: one changed zone among a hundred thousand costs a line there. It belongs to one
version of the file, and counts for no other.
"""

import json
import os
import time
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from rrdns.model.names import Name, from_text, to_text
from rrdns.store.files import replace_file
from rrdns.store.guard import guard
from rrdns.store.json_files import as_text, restored
from rrdns.table.serials.numbering import Numbered

# The log may be as long as the file, or this long.
_SHORT_OCTETS = 1 << 16
# No disk takes longer than this to write the file.
_SLOW_SECONDS = 10.0


@dataclass(frozen=True, slots=True)
class Serials:
    """What was served: zones and profiles by their names, the catalog's serial and fingerprint.

    `gone` has the last serials of names that are not answered any more, `members` what
    `transfer.profilemembers` makes of the domains. `is_followed`: secondaries
    could transfer zones.
    `is_complete`: a server that ended cleanly wrote this as its last word. `is_copy`: the
    file is not the one that a server wrote, but was restored from somewhere.
    """

    zones: Mapping[str, Numbered] = field(default_factory=dict)
    profiles: Mapping[str, Numbered] = field(default_factory=dict)
    catalog: tuple[int, int] | None = None
    gone: Mapping[Name, int] = field(default_factory=dict)
    members: Mapping[str, int] = field(default_factory=dict)
    is_followed: bool = False
    is_complete: bool = False
    is_copy: bool = False


class SerialFile:
    """The file serials.json of a state directory, and its log serials.log."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / "serials.json"
        self._log = directory / "serials.log"
        # What the first line of the log says of the file; None: it has to be written whole.
        self._version: list[float] | None = None
        self._log_bytes = 0

    def save(self, serials: Serials) -> None:
        """Replace the file, as a whole or not at all. Raises OSError."""
        content = {
            "complete": serials.is_complete,
            "zones": _written(serials.zones),
            "profiles": _written(serials.profiles),
            "catalog": serials.catalog,
            "followed": serials.is_followed,
            "members": {**serials.members},
            "gone": {to_text(name): serial for name, serial in serials.gone.items()},
            "floors": [_floors(serials.zones), _floors(serials.profiles)],
            "signing": [_signing(serials.zones), _signing(serials.profiles)],
        }
        written_at = time.time()
        self._version = None
        with guard(self.path).writing():
            replace_file(
                self.path,
                lambda inode: as_text({**content, "inode": inode, "written": written_at}),
            )
        with guard(self._log).writing():
            self._log.unlink(missing_ok=True)
        self._version, self._log_bytes = [self.path.stat().st_ino, written_at], 0

    def append(
        self, changed: Serials, removed: Collection[str], returned: Collection[Name]
    ) -> bool:
        """Write down some zones, and all that is no zone; return False if the whole is to be saved.

        `changed` has the zones that changed, and names that are gone now. `removed` has those that
        are no zones any more, and `returned` those that are not gone any more. Raises OSError.
        """
        if self._version is None:
            return False
        try:
            if self._log_bytes > max(self.path.stat().st_size, _SHORT_OCTETS):
                return False
        except FileNotFoundError:
            return False
        gone = {to_text(name): serial for name, serial in changed.gone.items()}
        line = {
            "zones": _written(changed.zones) | dict.fromkeys(removed),
            "profiles": _written(changed.profiles),
            "catalog": changed.catalog,
            "followed": changed.is_followed,
            "members": {**changed.members},
            "gone": gone | dict.fromkeys(map(to_text, returned)),
            "floors": [_floors(changed.zones), _floors(changed.profiles)],
            "signing": [_signing(changed.zones), _signing(changed.profiles)],
        }
        version, self._version = self._version, None
        with guard(self._log).writing(), self._log.open("ab") as file:
            if file.tell() != self._log_bytes:
                # Earlier lines were lost.
                return False
            begin = "" if file.tell() else f"{json.dumps(version)}\n"
            file.write(f"{begin}{json.dumps(line)}\n".encode())
            file.flush()
            os.fsync(file.fileno())
            self._log_bytes = file.tell()
        self._version = version
        return True

    def load(self) -> Serials:
        """Return what the file has; nothing where it is missing or broken."""
        # The log needs its guard even if the file is missing or broken.
        guard(self._log).load(self._read_log)
        return restored(self.path, self._made) or Serials()

    def _made(self, found: dict[str, Any]) -> Serials:
        log = guard(self._log)
        version, *lines = log.load(self._read_log) or [None]
        if version == [found["inode"], found["written"]]:
            for line in lines:
                _follow(found, line)
        # Without the log, later serials than these may have been served.
        is_outdated = log.read_error is not None
        catalog = found["catalog"]
        # Older releases wrote none of these.
        floors, signing = found.get("floors", ({}, {})), found.get("signing", (None, None))
        gone = found.get("gone", {})
        return Serials(
            _read(found["zones"], floors[0], signing[0]),
            _read(found["profiles"], floors[1], signing[1]),
            None if catalog is None else (int(catalog[0]), int(catalog[1])),
            {from_text(name): int(serial) for name, serial in gone.items()},
            {str(name): int(number) for name, number in found.get("members", {}).items()},
            bool(found.get("followed")),
            bool(found["complete"]) and not is_outdated,
            is_outdated or self._is_copy(int(found["inode"]), float(found["written"])),
        )

    def _read_log(self) -> list[Any]:
        """Return the lines of the log; the first one is the version of the file that it extends."""
        # A crash may leave a part of the last line.
        *lines, torn = self._log.read_bytes().split(b"\n")
        if torn[:1] not in b"[{":
            raise ValueError("its last line is damaged")
        return [json.loads(line) for line in lines]

    def _is_copy(self, inode: int, written_at: float) -> bool:
        # A restored file is another one in its file system, or was changed after it was written.
        found = self.path.stat()
        return found.st_ino != inode or found.st_ctime - written_at > _SLOW_SECONDS


def _follow(found: dict[str, Any], line: Mapping[str, Any]) -> None:
    """Change what the file has as a line of its log says."""
    found["complete"] = False
    found.update({key: line[key] for key in ("profiles", "catalog", "followed", "members")})
    for key in ("floors", "signing"):
        zones, _ = found[key]
        for name in line["zones"]:
            zones.pop(name, None)
        found[key] = [{**zones, **line[key][0]} if line[key][0] else zones, line[key][1]]
    for key in ("zones", "gone"):
        entries = found.setdefault(key, {})
        for name, value in line[key].items():
            if value is None:
                entries.pop(name, None)
            else:
                entries[name] = value


def _written(found: Mapping[str, Numbered]) -> dict[str, list[int | str]]:
    return {name: [each.serial, each.contents, each.addresses] for name, each in found.items()}


def _floors(found: Mapping[str, Numbered]) -> dict[str, int]:
    return {name: each.floor for name, each in found.items() if each.floor}


def _signing(found: Mapping[str, Numbered]) -> dict[str, str]:
    return {name: each.signing for name, each in found.items() if each.signing}


def _read(
    found: Mapping[str, Any], floors: Mapping[str, Any], signing: Mapping[str, Any] | None
) -> dict[str, Numbered]:
    return {
        name: Numbered(
            int(serial),
            str(contents),
            str(addresses),
            int(floors.get(name, 0)),
            None if signing is None else str(signing.get(name, "")),
        )
        for name, (serial, contents, addresses) in found.items()
    }
