"""Reads TSIG secrets from key files in the formats of other name servers.

Supported are plain Base64, the output of tsig-keygen (BIND), keymgr (Knot) and pdnsutil (PowerDNS),
NSD's configuration, and the argument of `dig -y`.
"""

import base64
import binascii
import re
from typing import NamedTuple

from rrdns.model.texts import in_utf_8

_MIN_BYTES = 16
_COMMENT = re.compile(rb"/\*.*?\*/|^\s*(?:#|//|;).*?$", re.DOTALL | re.MULTILINE)
_WORD = re.compile(rb"[^\s\"';:{},()]+")
_HASH = re.compile(r"hmac[-_](md5|sha\d+)\b.*")
# Keywords of these file formats, which must not be mistaken for key names.
_SYNTAX = frozenset(
    [
        *("key", "id", "name", "algorithm", "secret", "-", "create", "new", "tsig"),
        *("private-key-format", "v1.2", "v1.3"),
    ]
)


class Secret(NamedTuple):
    """A secret from a key file, with the candidate key names and the algorithm preceding it."""

    octets: bytes
    names: frozenset[str] = frozenset()
    algorithm: str | None = None


def read_secrets(data: bytes, name: str) -> list[Secret]:
    """Return all secrets in a key file.

    `name` is the wanted key's name. It is never read as a secret, even if it is valid Base64.
    """
    data = in_utf_8(data)
    alone = _decoded(b"".join(data.split()))
    if alone is not None:
        return [Secret(alone)]
    secrets: dict[Secret, None] = {}
    names, algorithm = set[str](), None
    for word in _WORD.findall(_COMMENT.sub(b"", data)):
        text = word.decode(errors="replace").lower().removesuffix(".")
        raw = None if text == name else _decoded(word)
        if raw is not None:
            secrets[Secret(raw, frozenset(names), algorithm)] = None
            names, algorithm = set(), None
        elif (hashed := _HASH.fullmatch(text)) is not None:
            algorithm = f"hmac-{hashed[1]}"
        elif text not in _SYNTAX and not text.isdecimal():
            names.add(text)
    return list(secrets)


def _decoded(word: bytes) -> bytes | None:
    try:
        data = base64.b64decode(word, validate=True)
    except binascii.Error:
        return None
    return data if len(data) >= _MIN_BYTES else None
