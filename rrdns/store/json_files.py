"""Reads and writes the JSON files of the state directory: one object with a format version."""

import json
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from rrdns.store.files import replace_file
from rrdns.store.guard import guard

_FORMAT = 1


def write_json(path: Path, document: Mapping[str, Any]) -> None:
    """Replace a JSON file atomically. Raises OSError."""
    with guard(path).writing(lambda: read_json(path, dict)):
        replace_file(path, as_text(document))


def as_text(document: Mapping[str, Any]) -> str:
    """Return a document as JSON text, with the format version added."""
    return json.dumps({"format": _FORMAT, **document})


def read_json[T](path: Path, make: Callable[[dict[str, Any]], T]) -> T | None:
    """Parse a JSON file and return `make(document)`, or None if the file does not exist.

    Raises OSError, or ValueError if the content is invalid. `make` need not validate the document:
    the usual exceptions from malformed data are converted to ValueError.
    """
    try:
        document = json.loads(path.read_bytes())
        if document.pop("format") != _FORMAT:
            raise ValueError(f"its format is not {_FORMAT}")
        return make(document)
    except FileNotFoundError:
        return None
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError) as error:
        raise ValueError(f"{type(error).__name__}: {error}") from error


def restored[T](path: Path, make: Callable[[dict[str, Any]], T]) -> T | None:
    """Like `read_json`, for a file that can be rebuilt: if unreadable, log it and return None."""
    return guard(path).load(lambda: read_json(path, make))
