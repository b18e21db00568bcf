"""Warns about secrets that every user of the machine can read or replace."""

import re
import shlex
import stat
from collections.abc import Iterator
from pathlib import Path

from rrdns.config import urls
from rrdns.config.report import Report
from rrdns.config.schema_reader import Model
from rrdns.config.validation import ValidatedConfig
from rrdns.model.errors import Problem

_KeyPath = tuple[str | int, ...]

# Configuration keys that are not searched: they hold no secrets, and can be large.
_SKIPPED = frozenset({"zones", "nodes", "profiles", "names"})
# A key names a secret file if its YAML path ends in one of these sequences.
_SECRET_KEYS = (
    ("apprise_file",), ("cookie_secrets",), ("headers_file",), ("password_file",),
    ("secret_file",), ("etcd", "key"), ("alerts", "url", "file"),
)  # fmt: skip
# Matches a likely token in a URL: a long random-looking string, or a query parameter with a name
# such as "key" or "token". MySQL's ssl_key and PostgreSQL's sslkey only name a file.
_TOKEN = re.compile(
    r"(?<![A-Za-z0-9])(?=[A-Za-z]*\d|[a-z]+[A-Z]+[a-z]+[A-Z]+[a-z]+[A-Z])[A-Za-z0-9]{20}"
    r"|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"
    r"|[?&](?!ssl_?key=)\w*(?i:key|token|secret|sig|password)="
)


def exposed_secrets(checked: ValidatedConfig, config_file: Path) -> list[Problem]:
    """Return a warning for each exposed secret of the configuration in `config_file`."""
    report = Report(checked.document)
    for keys, text in _texts(checked.root, ()):
        if any(keys[-len(ending) :] == ending for ending in _SECRET_KEYS):
            file, content = config_file.parent / text, "this secret"
        elif keys[-1] == "url" and _TOKEN.search(urls.parts(text)[2].partition("/")[2]):
            file, content = config_file, "the token in this URL"
        else:
            continue
        if access := _access_of_others(file):
            name = shlex.quote(str(file))
            message = (
                f"every user can {access} {content}: run chgrp rrdns {name} && chmod 640 {name}"
            )
            if keys[0] == "alerts" and file == config_file:
                message += ", or move the URL to a private file and write `url: {file: FILE}`"
            report.warning(report.at(*keys), message)
    return report.problems


def _texts(value: object, keys: _KeyPath) -> Iterator[tuple[_KeyPath, str]]:
    """Yield each string of the configuration with the path of its key."""
    if isinstance(value, str):
        yield keys, value
    elif isinstance(value, Model):
        for key in sorted(value.model_fields_set - _SKIPPED):
            yield from _texts(getattr(value, key, None), (*keys, key))
        yield from _texts(value.model_extra, keys)
    elif isinstance(value, dict | list):
        for name, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _texts(item, (*keys, name))


def _access_of_others(file: Path) -> str | None:
    """Return "read" or "overwrite" if all users may do that with a file, given its directories."""
    try:
        path = file.resolve()
        mode = path.stat().st_mode
        is_reachable = all(parent.stat().st_mode & stat.S_IXOTH for parent in path.parents)
    except OSError, ValueError:
        # Ignore an inaccessible file here: the code that reads the file reports the error.
        return None
    if not (is_reachable and stat.S_ISREG(mode) and mode & (stat.S_IROTH | stat.S_IWOTH)):
        return None
    return "read" if mode & stat.S_IROTH else "overwrite"
