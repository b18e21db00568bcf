"""Loads the configuration at startup, falling back to the last accepted one if it is refused.

A name server that fails to start because of a typo or a failed export stops the mail of all
domains, so it is better to serve the previous configuration.
"""

import logging
import os
import pwd
import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from rrdns.config.files.loader import LoadResult, load
from rrdns.config.files.reading import read_bytes
from rrdns.config.lists.shrinking import Counts, lost
from rrdns.features.whole_zones.model import LoadCache
from rrdns.model.errors import Problem, RrdnsError, Severity
from rrdns.model.settings import DEFAULT_STATE_DIRECTORY, Config
from rrdns.model.texts import in_utf_8
from rrdns.service.accepted_zones import SavedFileReader, with_kept_zones
from rrdns.store.accepted import AcceptedFile
from rrdns.store.lists import kept_list

_log = logging.getLogger("rrdns")

# Finds `state_directory` in any YAML or JSON notation, in a file that may be too broken to parse.
_STATE_DIRECTORY = re.compile(
    r"""^[^#\n]*?(?<![\w-])["']?state_directory["']?\s*:\s*"""
    r"""(?:[&!]\S*\s+)*(?:[>|][-+0-9]*[ \t]*\n\s*)?"""
    r"""(?:"([^"\n]*)"|'([^'\n]*)'|([^\s#"',}](?:[^#,}\n]|(?<=\S)\#)*))""",
    re.MULTILINE,
)


def kept_zones(directory: Path) -> LoadCache:
    """Return the whole zones cached in a state directory; called only if `zone_files` is set."""
    from rrdns.features.whole_zones import service

    return service.kept_zones(directory)


def load_or_recall(path: str) -> LoadResult:
    """Load the configuration at startup, or the last accepted one if it is refused.

    A configuration is refused if it is invalid or has lost most of its zones or domains. The load
    error is raised if there is no saved configuration to fall back to.
    """
    try:
        loaded = load(path, tolerant=True, recall=kept_list, kept=kept_zones)
    except RrdnsError as error:
        recalled = _recall(path, _state_directories(Path(path)))
        if recalled is None:
            raise
        return replace(recalled, stale=str(error))
    accepted, problems = lost_since_accepted(path, loaded)
    if accepted is None or not problems:
        return with_kept_zones(loaded) if loaded.broken_zones else loaded
    # Include errors that explain the loss, such as an unreadable directory.
    own = (each for each in loaded.problems if each.file == path)
    why = [each for each in own if each.severity is Severity.ERROR]
    return replace(accepted, stale="\n".join(map(str, (*why, *problems))))


def lost_since_accepted(path: str, loaded: LoadResult) -> tuple[LoadResult | None, list[Problem]]:
    """Return the last accepted configuration, and errors if `loaded` has lost too much of it.

    The saved zone and domain counts are compared first. If they show no excessive loss, the result
    is (None, []), and the saved configuration is not loaded.
    """
    sources, state = loaded.config.sources, loaded.config.server.state_directory
    if state is None or not sources.keep:
        return None, []
    before = AcceptedFile(Path(state)).counts(loaded.config.path)
    if before is None or not before.may_have_lost(Counts.of(loaded.config), sources.max_shrink):
        return None, []
    accepted = _recall(path, [Path(state)])
    return accepted, [] if accepted is None else lost(accepted.config, loaded.config)


def last_accepted(config: Config) -> Config | None:
    """Return the configuration that was active before this start, or None if none was saved."""
    state = config.server.state_directory
    recalled = None if state is None else _recall(config.path, [Path(state)])
    return None if recalled is None else recalled.config


def _recall(path: str, directories: Iterable[Path]) -> LoadResult | None:
    configuration = str(Path(path).absolute())
    for directory in directories:
        accepted = AcceptedFile(directory).load(configuration)
        if accepted is not None:
            try:
                loaded = load(
                    path, tolerant=True, recall=kept_list, reader=SavedFileReader(accepted)
                )
            except RrdnsError as error:
                _log.warning("event=restore_failed directory=%s: %s", directory, error)
                continue
            # Drop the parse cache. It holds the content of the saved copies under the metadata of
            # the real files, so a reload would not read the real files.
            loaded = replace(loaded, cache=LoadCache())
            user = _writer(accepted.owner)
            if user is not None:
                server = replace(loaded.config.server, user=user or loaded.config.server.user)
                return replace(loaded, config=replace(loaded.config, server=server))
            about = f"the saved configuration belongs to uid {accepted.owner}, which has no account"
            _log.warning("event=restore_failed directory=%s: %s", directory, about)
    return None


def _writer(owner: int) -> str | None:
    """Return the name of the user to switch to, given the uid that owns the saved files.

    Returns "" if the server is not root or the owner is root, and None if the uid has no name.
    """
    if os.geteuid() != 0 or owner == 0:
        return ""
    try:
        return pwd.getpwuid(owner).pw_name
    except KeyError:
        return None


def _state_directories(path: Path) -> Iterator[Path]:
    """Yield the candidates for the state directory of a configuration that may not parse."""
    try:
        text = in_utf_8(read_bytes(path)).decode(errors="replace")
    except OSError:
        text = ""
    named = _STATE_DIRECTORY.search(text)
    if named is not None:
        yield path.parent / next(filter(None, named.groups()), "").strip()
    else:
        # systemd lists the unit's state directories in this variable, separated by colons.
        from_systemd = os.environ.get("STATE_DIRECTORY", DEFAULT_STATE_DIRECTORY)
        yield from map(Path, from_systemd.split(":"))
