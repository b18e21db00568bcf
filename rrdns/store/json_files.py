"""Files of JSON in the state directory: an object each, with the number of its format."""

import json
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, TypeVar

from rrdns.store.files import replace_file
from rrdns.store.guard import guard

_FORMAT = 1

T = TypeVar("T")


def write_json(path: Path, document: Mapping[str, Any]) -> None:
    """Replace a file, as a whole or not at all. Raises OSError."""
    with guard(path).writing(lambda: read_json(path, dict)):
        replace_file(path, as_text(document))


def as_text(document: Mapping[str, Any]) -> str:
    """Return a document as it is written."""
    return json.dumps({"format": _FORMAT, **document})


def read_json(path: Path, make: Callable[[dict[str, Any]], T]) -> T | None:
    """Return what `make` makes of a document, None if there is no file.

    Raises OSError, or ValueError with what is wrong in it; `make` may raise whatever broken data
    leads to.
    """
    try:
        found = json.loads(path.read_bytes())
        if found.pop("format") != _FORMAT:
            raise ValueError(f"its format is not {_FORMAT}")
        return make(found)
    except FileNotFoundError:
        return None
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError) as error:
        raise ValueError(f"{type(error).__name__}: {error}") from error


def restored(path: Path, make: Callable[[dict[str, Any]], T]) -> T | None:
    """Like `read_json`, for a file that can be rebuilt; an unreadable one is reported as None."""
    return guard(path).load(lambda: read_json(path, make))
