"""Tests incomplete and hand-edited key files; `test_keys` covers the ordinary ones."""

import codecs
from functools import partial

import pytest
from support.worlds.signing import make_key

from rrdns.features.dnssec.key_import import (
    import_file,
    import_key,
    is_over,
    is_secret,
    read_file_name,
    read_key,
    read_private,
)
from rrdns.model.names import from_text

ZONE = from_text("example.com.")


@pytest.mark.parametrize("flags", [256, 257])
def test_a_private_key_alone_is_enough(flags: int) -> None:
    key = make_key(ZONE, flags=flags)
    told = read_file_name(f"{key.file_stem}.private")
    assert told is not None
    private = key.private_text().encode()
    assert read_private(told, private) == key
    other = read_file_name("Kexample.com.+013+00001.private")
    assert other is not None
    with pytest.raises(
        ValueError, match=r"its \.key file is missing, and the file name does not match"
    ):
        read_private(other, private)


def test_the_file_name_gives_the_zone_of_an_imported_key() -> None:
    key = make_key(ZONE, flags=256)
    data = key.private_text().encode()
    for name in (f"{key.file_stem}.private", "exported"):
        found = import_file(name, data, ZONE, key.timing, zsk=name == "exported")
        assert found == key
    renamed = import_file("Kexample.com.+013+00001.private", data, ZONE, key.timing, zsk=True)
    assert renamed == key


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_saved_by_a_windows_editor_is_read(encoding: str) -> None:
    key = make_key(ZONE)
    public, private = (
        text.replace("\n", "\r\n").encode(encoding)
        for text in (key.public_text(), key.private_text())
    )
    assert read_key(public, private) == key
    assert import_key(private, ZONE, 257, key.timing) == key


def test_a_record_may_have_parentheses_and_no_text_is_called_so() -> None:
    key = make_key(ZONE)
    public = key.public_text().replace("DNSKEY 257", "DNSKEY (\n 257").rstrip() + " )\n"
    assert read_key(public.encode(), key.private_text().encode()) == key
    with pytest.raises(ValueError, match="this is not a text file"):
        read_key(codecs.BOM_UTF8 + b"\xff", b"")


def test_another_algorithm_is_named_and_not_called_damage() -> None:
    private = b"Private-key-format: v1.2\nAlgorithm: 8 (RSASHA256)\nModulus: AQAB\n"
    public = b"example.com. IN DNSKEY 257 3 8 AwEAAcdr\n"
    told = read_file_name("Kexample.com.+008+00001.private")
    assert told is not None
    for read in (
        lambda: read_key(public, private),
        lambda: read_private(told, private),
        lambda: import_key(private, ZONE, 257, make_key(ZONE).timing),
    ):
        with pytest.raises(ValueError, match=r"algorithm 8 is not supported \(RSASHA256\)"):
            read()


@pytest.mark.parametrize(
    ("public", "private", "message"),
    [
        (None, "Private-key-format: v1.3\nAlgorithm: 13\nLabel: cGtjczEx\n", "hardware module"),
        (None, "example.com. IN DNSKEY 257 3 13 AAAA", "the secret is in its .private file"),
        ("example.com. IN DNSKEY 257 2 13 AAAA", "", "has the protocol 2, not 3"),
        ("example.com. IN DNSKEY 385 3 13 AAAA", "", "a key with the flags 385 cannot sign"),
    ],
)
def test_unsupported_key_files_get_a_specific_error(
    public: str | None, private: str, message: str
) -> None:
    read = partial(import_key, owner=ZONE, flags=257, timing=make_key(ZONE).timing)
    if public is not None:
        read = partial(read_key, public.encode())
    with pytest.raises(ValueError, match=message):
        read(private.encode())


@pytest.mark.parametrize(
    ("public", "wanted"),
    [
        ("; Delete: 20300101000000 (x)\nexample.com. IN DNSKEY 257 3 8 AAAA", True),
        ("; Delete: 20400101000000 (x)\nexample.com. IN DNSKEY 257 3 8 AAAA", False),
        ("example.com. IN DNSKEY 385 3 8 AAAA", True),
        ("cut off", False),
    ],
)
def test_a_key_is_over_once_it_is_deleted_or_revoked(public: str, wanted: bool) -> None:
    assert is_over(public.encode(), 2_000_000_000) is wanted


@pytest.mark.parametrize(
    ("text", "wanted"),
    [
        ("Private-key-format: v1.2\r\nAlgorithm: 13 (ECDSAP256SHA256)\r\nPrivateKey: x", True),
        ("Private-key-format: v1.3\nAlgorithm: 163 (HMAC_SHA256)\nKey: x", False),
        ("-----BEGIN EC PRIVATE KEY-----", True),
        ("-----BEGIN CERTIFICATE-----", False),
        ("example.com. IN DNSKEY 257 3 13 x", False),
    ],
)
def test_a_secret_is_recognised_by_its_content(text: str, wanted: bool) -> None:
    assert is_secret(text.encode()) is wanted
