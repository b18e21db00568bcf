"""What check-config says of the key files of signed zones."""

import os
import pwd
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from rrdns.cli.systemd import runs_the_server
from rrdns.features.dnssec import signed_zone_list as memory
from rrdns.features.dnssec.key_directory import KeyDirectory, KeyFileError
from rrdns.features.dnssec.key_import import KeyFileName
from rrdns.features.dnssec.zones import Holder, owner_of
from rrdns.model.errors import Problem, Severity
from rrdns.model.names import to_text
from rrdns.model.settings import Config


def about_keys(path: str, config: Config) -> Iterator[Problem]:
    """Yield a warning for each signed zone whose key files the server could not use.

    Where there is neither a directory of keys nor a place for it, this is not the server's machine.
    """
    directory = Path(config.dnssec.keys or "")
    if not config.signed or not (directory.exists() or directory.parent.exists()):
        return
    # Before the first start there is no directory.
    files = (directory, *directory.glob("K*.private")) if directory.exists() else ()
    if not all(os.access(each, os.R_OK) for each in files):
        text = "you may not read all of them, so they are not checked: use sudo"
        yield Problem(path, 1, 1, "dnssec.keys", f"{directory}: {text}", Severity.INFO)
        return
    found, known, now = KeyDirectory(directory), _signed_before(config), int(time.time())
    signed = {owner_of(holder) for holder in config.signed}
    # They and their whole zones begin with one key.
    profiles = {owner_of(name) for name in config.profiles}
    for holder in sorted(config.signed, key=memory.holder_text):
        name, is_zone = memory.holder_text(holder), _is_own_zone(config, holder)
        try:
            owners = {told.owner for told in found.files().values()}
            may_be_made = config.dnssec.generate or not (is_zone or owners.isdisjoint(profiles))
            keys = found.find(holder, now, was_signed=holder in known, may_be_made=may_be_made)
        except KeyFileError as error:
            for line in str(error).splitlines():
                yield Problem(path, 1, 1, "dnssec.keys", line, Severity.WARNING)
            continue
        if keys is None and is_zone and (strangers := sorted(map(to_text, owners - signed))):
            text = f"there is a key of {strangers[0]} and none of {name}, which gets a new one"
            yield Problem(path, 1, 1, "dnssec.keys", f"{directory}: {text}", Severity.WARNING)
    for remark in (*found.remarks.values(), *found.exposed):
        yield Problem(path, 1, 1, "dnssec.keys", remark, Severity.WARNING)
    yield from _of_domains(path, config, found)
    yield from _of_others(path, config, directory)


def _is_own_zone(config: Config, holder: Holder) -> bool:
    return isinstance(holder, bytes) and config.zones[holder].whole is None


def _signed_before(config: Config) -> frozenset[Holder]:
    with suppress(OSError, ValueError):
        directory = Path(config.server.state_directory or "")
        return memory.read_memory((directory / memory.FILE_NAME).read_bytes())
    return frozenset()


def _of_domains(path: str, config: Config, found: KeyDirectory) -> Iterator[Problem]:
    """Yield a warning for each key of a domain, because that of its profile signs it."""
    files: Mapping[str, KeyFileName] = {}
    with suppress(KeyFileError):
        files = found.files()
    for stem, told in files.items():
        profile = config.domains.get(told.owner)
        if profile is None or told.owner in config.zones:
            continue
        shared = KeyFileName(owner_of(profile.name), told.algorithm, told.tag)
        if profile.name in config.signed and shared not in files.values():
            text = f"the key of the profile {profile.name} signs this domain"
            text = f"{found.path / stem}: {text}: remove the DS of the old one, or it is bogus"
            yield Problem(path, 1, 1, "dnssec.keys", text, Severity.WARNING)


def _of_others(path: str, config: Config, directory: Path) -> Iterator[Problem]:
    """Yield a warning if root can read the keys, but not the service's user."""
    named = config.server.user
    if os.geteuid() != 0 or (named is None and not runs_the_server()):
        return
    with suppress(OSError, KeyError):
        # systemd makes the user when the service starts, and gives it the state directory.
        like = Path(config.server.state_directory or directory)
        uid = like.stat().st_uid if named is None else pwd.getpwnam(named).pw_uid
        owner = f"--reference={like}" if named is None else named
        for file in (directory, *directory.glob("K*.private")):
            if file.stat().st_uid != uid:
                text = (
                    f"{file}: the service's user cannot read it: run chown -R {owner} {directory}"
                )
                yield Problem(path, 1, 1, "dnssec.keys", text, Severity.WARNING)
                return
