"""The file dnssec.json of the state directory: which zones and profiles are signed.

It is kept separately from the keys, so that a lost key is noticed and a signed zone does not become
unsigned by mistake.
"""

import json
from collections.abc import Iterable

from rrdns.model.names import Name, from_text, to_text

FILE_NAME = "dnssec.json"
_FORMAT = 1
_PROFILE = "profile:"


def holder_text(holder: Name | str) -> str:
    """Return the name used in commands and metrics: ``a.example``, ``profile:NAME``."""
    if isinstance(holder, str):
        return _PROFILE + holder
    return to_text(holder).removesuffix(".") or "."


def holder_of(text: str) -> Name | str:
    """Return the zone (its apex) or profile (its name) that a text names; raises ValueError."""
    if text.startswith(_PROFILE):
        return text.removeprefix(_PROFILE)
    return from_text(text)


def write_memory(signed: Iterable[Name | str]) -> str:
    """Return the JSON text of dnssec.json for these signed zones and profiles."""
    names = sorted(map(holder_text, signed))
    return json.dumps({"format": _FORMAT, "signed": names}, indent=1)


def read_memory(text: bytes | str) -> frozenset[Name | str]:
    """Return the zones and profiles that are signed; raises ValueError for a damaged file."""
    found = json.loads(text)
    if not isinstance(found, dict) or found.get("format") != _FORMAT:
        raise ValueError(f"the file is not in format {_FORMAT}")
    names = found.get("signed")
    if not isinstance(names, list) or not all(isinstance(name, str) for name in names):
        raise ValueError("the file has no list of signed zones")
    return frozenset(map(holder_of, names))
