"""The secret of TSIG in files as other name servers write them.

That is Base64 alone, or with the name and the algorithm: tsig-keygen (BIND), keymgr (Knot),
pdnsutil (PowerDNS), the configuration of NSD, and what `dig -y` takes.
"""

import base64
import binascii
import re
from typing import NamedTuple

from rrdns.model.texts import in_utf_8

_FEWEST_OCTETS = 16
_COMMENT = re.compile(rb"/\*.*?\*/|^\s*(?:#|//|;).*?$", re.DOTALL | re.MULTILINE)
_WORD = re.compile(rb"[^\s\"';:{},()]+")
_HASH = re.compile(r"hmac[-_](md5|sha\d+)\b.*")
# Words of these files that name no key.
_SYNTAX = frozenset(
    [
        *("key", "id", "name", "algorithm", "secret", "-", "create", "new", "tsig"),
        *("private-key-format", "v1.2", "v1.3"),
    ]
)


class Secret(NamedTuple):
    """A secret, with what else its file tells: the names near it, and the algorithm."""

    octets: bytes
    names: frozenset[str] = frozenset()
    algorithm: str | None = None


def read_secrets(data: bytes, name: str) -> list[Secret]:
    """Return the secrets of a file; `name` is that of the wanted key, which may look like one."""
    data = in_utf_8(data)
    alone = _octets(b"".join(data.split()))
    if alone is not None:
        return [Secret(alone)]
    found: dict[Secret, None] = {}
    names, algorithm = set[str](), None
    for word in _WORD.findall(_COMMENT.sub(b"", data)):
        text = word.decode(errors="replace").lower().removesuffix(".")
        octets = None if text == name else _octets(word)
        if octets is not None:
            found[Secret(octets, frozenset(names), algorithm)] = None
            names, algorithm = set(), None
        elif (hashed := _HASH.fullmatch(text)) is not None:
            algorithm = f"hmac-{hashed[1]}"
        elif text not in _SYNTAX and not text.isdecimal():
            names.add(text)
    return list(found)


def _octets(word: bytes) -> bytes | None:
    try:
        octets = base64.b64decode(word, validate=True)
    except binascii.Error:
        return None
    return octets if len(octets) >= _FEWEST_OCTETS else None
