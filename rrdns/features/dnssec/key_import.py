"""Parses private keys in the formats of BIND, Knot (PEM) and PowerDNS."""

import base64
import binascii
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, fields

from rrdns.features.dnssec.algorithms import PRIVATE_BYTES, check_algorithm
from rrdns.features.dnssec.keys import TAGS, Key, Timing
from rrdns.features.dnssec.timestamps import from_stamp
from rrdns.model.names import Name, from_text
from rrdns.model.texts import in_utf_8
lazy from rrdns.features.dnssec.key_pairs import read_pem

KSK, ZSK = 257, 256
_PROTOCOL = 3
_REVOKED = 0x0080
_FILE_NAME = re.compile(r"K(.*\.)\+(\d{3})\+(\d{5})\.(key|private)")
# BIND uses algorithm numbers from here on for TSIG secrets, which it stores in similar files.
_FIRST_HMAC = 157
_ALGORITHM = re.compile(rb"^Algorithm: *(\d{1,3})\b", re.MULTILINE)
_DELETE = re.compile(rb"^(?:; *)?Delete: *(\d{14})\b", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class KeyFileName:
    """The fields of a key file name, `K<owner>+<algorithm>+<tag>`."""

    owner: Name
    algorithm: int
    tag: int


def read_file_name(name: str) -> KeyFileName | None:
    """Parse the name of a key file; return None if it is not that of a DNSSEC key."""
    found = _FILE_NAME.fullmatch(name)
    if found is None or int(found[2]) >= _FIRST_HMAC:
        return None
    try:
        owner = from_text(re.sub(r"%([0-9a-fA-F]{2})", _escaped, found[1]))
    except ValueError:
        return None
    return KeyFileName(owner, int(found[2]), int(found[3]))


def _escaped(found: re.Match[str]) -> str:
    return f"\\{int(found[1], 16):03}"


def read_key(public: bytes, private: bytes) -> Key:
    """Return the key of a .key file and its .private file.

    Raises ValueError. The message never contains secret material.
    """
    owner, flags, algorithm, data = _read_public(_text(public))
    check_algorithm(algorithm)
    fields_found = _private_fields(_text(private))
    if _algorithm(fields_found) != algorithm:
        raise ValueError("the .private file and the .key file have different algorithms")
    key = Key(owner, flags, algorithm, _private_key_bytes(fields_found), _timing(fields_found))
    if key.dnskey[4:] != data:
        text = "the .key and .private files belong to different keys, or are damaged"
        raise ValueError(f"{text}: copy both again")
    return key


def is_secret(data: bytes) -> bool:
    """Return whether file content is a DNSSEC private key (PEM or BIND), not a TSIG secret."""
    text = in_utf_8(data)
    found = _ALGORITHM.search(text) if b"Private-key-format:" in text else None
    return b"PRIVATE KEY-----" in text or (found is not None and int(found[1]) < _FIRST_HMAC)


def is_over(data: bytes, now: int) -> bool:
    """Return whether a key file marks its key as revoked, or has a Delete time in the past."""
    with suppress(ValueError):
        if _public_fields(_text(data))[1] & _REVOKED:
            return True
    found = _DELETE.search(data)
    return found is not None and from_stamp(found[1].decode()) <= now


def read_private(key_name: KeyFileName, private: bytes) -> Key:
    """Return the key of a lone .private file; the tag in its name decides between KSK and ZSK.

    Raises ValueError as `read_key` does.
    """
    fields_found = _private_fields(_text(private))
    algorithm = _algorithm(fields_found)
    check_algorithm(algorithm)
    data, timing = _private_key_bytes(fields_found), _timing(fields_found)
    for flags in (KSK, ZSK):
        key = Key(key_name.owner, flags, algorithm, data, timing)
        if key.tag == key_name.tag:
            return key
    raise ValueError(
        "its .key file is missing, and the file name does not match the key: copy both files"
    )


def import_key(data: bytes, owner: Name, flags: int, timing: Timing) -> Key:
    """Parse a private key, in PEM (Knot) or in BIND's format (also exported by PowerDNS).

    Raises ValueError.
    """
    if b"-----BEGIN" in in_utf_8(data):
        return Key(owner, flags, *read_pem(in_utf_8(data)), timing)
    found = _private_fields(_text(data))
    algorithm = _algorithm(found)
    check_algorithm(algorithm)
    return Key(owner, flags, algorithm, _private_key_bytes(found), timing)


def import_file(name: str, data: bytes, owner: Name, timing: Timing, *, zsk: bool) -> Key:
    """Parse a private key file; raises ValueError.

    If the file has a BIND-style name, the key tag in that name may show whether the key is a KSK or
    a ZSK. That then overrides `zsk`.
    """
    key, key_name = import_key(data, owner, ZSK if zsk else KSK, timing), read_file_name(name)
    if key_name is not None and key_name.tag != key.tag:
        other = import_key(data, owner, KSK if zsk else ZSK, timing)
        return other if key_name.tag == other.tag else key
    return key


def _text(data: bytes) -> str:
    try:
        return in_utf_8(data).decode()
    except UnicodeDecodeError:
        raise ValueError("this is not a text file: restore the file from a backup") from None


def _read_public(text: str) -> tuple[Name, int, int, bytes]:
    owner, flags, algorithm, data = _public_fields(text)
    if flags not in (KSK, ZSK):
        raise ValueError(
            f"a key with the flags {flags} cannot sign a zone: the flags must be 256 or 257"
        )
    return owner, flags, algorithm, data


def _public_fields(text: str) -> tuple[Name, int, int, bytes]:
    lines = (line.partition(";")[0] for line in text.splitlines())
    words = " ".join(lines).replace("(", " ").replace(")", " ").split()
    if words.count("DNSKEY") != 1:
        raise ValueError("the .key file needs one DNSKEY record")
    rest = words[words.index("DNSKEY") + 1 :]
    try:
        flags, protocol, algorithm = map(int, rest[:3])
        data = base64.b64decode("".join(rest[3:]), validate=True)
        owner = from_text(words[0])
    except (ValueError, binascii.Error) as error:
        raise ValueError("the DNSKEY record of the .key file is damaged") from error
    if protocol != _PROTOCOL:
        raise ValueError(f"the DNSKEY record of the .key file has the protocol {protocol}, not 3")
    return owner, flags, algorithm, data


def _private_fields(text: str) -> Mapping[str, str]:
    """Return the fields of a private key in BIND's format, which PowerDNS exports too."""
    pairs = (line.partition(":") for line in text.splitlines())
    found = {name.strip(): value.strip() for name, colon, value in pairs if colon}
    if "DNSKEY" in text and "PrivateKey" not in found:
        raise ValueError("this is the public part of a key: the secret is in its .private file")
    if not found.get("Private-key-format", "").startswith("v1."):
        raise ValueError("this is not a private key in BIND's format (Private-key-format: v1.3)")
    return found


def _algorithm(found: Mapping[str, str]) -> int:
    number = found.get("Algorithm", "").partition(" ")[0]
    if not number.isdecimal():
        raise ValueError("the private key file has no Algorithm line")
    return int(number)


def _private_key_bytes(found: Mapping[str, str]) -> bytes:
    """Return the private key as 32 bytes, restoring the leading zeros that BIND may omit."""
    if "Label" in found and "PrivateKey" not in found:
        raise ValueError(
            "the secret is in a hardware module (PKCS#11), not in this file: roll over to a"
            " file-based key on the old server first, or keep signing there"
        )
    try:
        data = base64.b64decode(found.get("PrivateKey", ""), validate=True)
    except binascii.Error:
        data = b""
    if not 1 <= len(data) <= PRIVATE_BYTES:
        raise ValueError(
            "the PrivateKey line is missing or damaged: restore the file from a backup"
        )
    return data.rjust(PRIVATE_BYTES, b"\0")


def _timing(found: Mapping[str, str]) -> Timing:
    times = {}
    for each in fields(Timing):
        text = found.get(TAGS[each.name])
        if text is not None:
            try:
                times[each.name] = from_stamp(text)
            except ValueError as error:
                raise ValueError(f"{TAGS[each.name]}: {error}") from error
    return Timing(**times)
