"""A cold start: the configuration as it is, or the last accepted one where that is refused.

A name server that stays away because of a typing error takes the mail of all domains with it, and
the configuration that was in force a moment ago was fine. The same goes for an export that failed.
"""

import logging
import os
import pwd
import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from rrdns.config.files.loader import Loaded, load
from rrdns.config.lists.shrinking import Counts, lost
from rrdns.features.whole_zones.model import Known
from rrdns.model.errors import Problem, RrdnsError, Severity
from rrdns.model.settings import DEFAULT_STATE_DIRECTORY, Config
from rrdns.model.texts import in_utf_8
from rrdns.service.accepted_zones import KeptFiles, with_kept_zones
from rrdns.store.accepted import AcceptedFile
from rrdns.store.lists import kept_list

_log = logging.getLogger("rrdns")

# In all the ways in which YAML and JSON may have it, because the rest of the file may be broken.
_STATE_DIRECTORY = re.compile(
    r"""^[^#\n]*?(?<![\w-])["']?state_directory["']?\s*:\s*"""
    r"""(?:[&!]\S*\s+)*(?:[>|][-+0-9]*[ \t]*\n\s*)?"""
    r"""(?:"([^"\n]*)"|'([^'\n]*)'|([^\s#"',}](?:[^#,}\n]|(?<=\S)\#)*))""",
    re.MULTILINE,
)


def kept_zones(directory: Path) -> Known:
    """Return the cached whole zones of a state directory; only `zone_files` leads to a call."""
    from rrdns.features.whole_zones import service

    return service.kept_zones(directory)


def load_or_recall(path: str) -> Loaded:
    """Load a configuration for a cold start, or the last accepted one where it is refused.

    It is refused where it is broken, and where it lost most zones or domains since. Raises what
    refuses it where nothing was kept of it.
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
    # Why they are missing, if a directory cannot be read.
    own = (each for each in loaded.problems if each.file == path)
    why = [each for each in own if each.severity is Severity.ERROR]
    return replace(accepted, stale="\n".join(map(str, (*why, *problems))))


def lost_since_accepted(path: str, loaded: Loaded) -> tuple[Loaded | None, list[Problem]]:
    """Return the last accepted configuration, and why the present one may not replace it.

    It is loaded only if so much is missing that zones or domains may be lost.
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
    """Return the configuration that was in force before this start, None if nothing is known."""
    state = config.server.state_directory
    found = None if state is None else _recall(config.path, [Path(state)])
    return None if found is None else found.config


def _recall(path: str, directories: Iterable[Path]) -> Loaded | None:
    configuration = str(Path(path).absolute())
    for directory in directories:
        accepted = AcceptedFile(directory).load(configuration)
        if accepted is not None:
            try:
                loaded = load(path, tolerant=True, recall=kept_list, reader=KeptFiles(accepted))
            except RrdnsError as error:
                _log.warning("event=restore_failed directory=%s: %s", directory, error)
                continue
            # These are copies, beside the stamps of what is there now.
            loaded = replace(loaded, known=Known())
            user = _writer(accepted.owner)
            if user is not None:
                server = replace(loaded.config.server, user=user or loaded.config.server.user)
                return replace(loaded, config=replace(loaded.config, server=server))
            about = f"user {accepted.owner} wrote it, whom this machine does not know"
            _log.warning("event=restore_failed directory=%s: %s", directory, about)
    return None


def _writer(owner: int) -> str | None:
    """Return whom a server has to become that starts as root: the user who kept the files.

    The text is empty where it need not change, None stands for a user without a name.
    """
    if os.geteuid() != 0 or owner == 0:
        return ""
    try:
        return pwd.getpwuid(owner).pw_name
    except KeyError:
        return None


def _state_directories(path: Path) -> Iterator[Path]:
    """Yield where state may be kept, as far as a broken configuration still tells."""
    try:
        text = in_utf_8(path.read_bytes()).decode(errors="replace")
    except OSError:
        text = ""
    named = _STATE_DIRECTORY.search(text)
    if named is not None:
        yield path.parent / next(filter(None, named.groups()), "").strip()
    else:
        # systemd names those that it made for us.
        made = os.environ.get("STATE_DIRECTORY", DEFAULT_STATE_DIRECTORY)
        yield from map(Path, made.split(":"))
