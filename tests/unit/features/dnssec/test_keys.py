"""Keys and their files; what dnssec-keygen wrote is read, and written again."""

from dataclasses import replace

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from support.worlds.signing import make_key

from rrdns.features.dnssec.algorithms import ECDSAP256SHA256, ED25519
from rrdns.features.dnssec.key_import import import_key, read_file_name, read_key
from rrdns.features.dnssec.keys import Key, Timing, last_change
from rrdns.model.names import from_text

# By dnssec-keygen of BIND 9.18.
PUBLIC = """\
; This is a key-signing key, keyid 9369, for example.com.
; Created: 20261217152009 (Thu Dec 17 15:20:09 2026)
example.com. 3600 IN DNSKEY 257 3 13 AjPkqgRSAdLQWKDuyAQYzNwlYXAPOhBBuX/066QC1mE++L7ldNjiS4Qh \
E/y7p/07myiDabNGk/T6iTNUS2nWdg==
"""
PRIVATE = """\
Private-key-format: v1.3
Algorithm: 13 (ECDSAP256SHA256)
PrivateKey: CyjplSLzsRfRliKfnqthJ3IPxkRRHfR80LZToMqK45I=
Created: 20261217152009
Publish: 20261217152009
Activate: 20261217152009
"""
MADE = 1797520809
EXAMPLE = from_text("example.com.")


def test_a_key_of_bind_is_read() -> None:
    key = read_key(PUBLIC.encode(), PRIVATE.encode())
    assert (key.owner, key.tag, key.flags, key.algorithm) == (EXAMPLE, 9369, 257, ECDSAP256SHA256)
    assert key.timing == Timing(created=MADE, publish=MADE, activate=MADE)
    assert key.file_stem == "Kexample.com.+013+09369"
    assert key.is_entry_point
    assert "CyjplSLz" not in repr(key)


@pytest.mark.parametrize("algorithm", [ECDSAP256SHA256, ED25519])
@pytest.mark.parametrize("flags", [256, 257])
def test_what_is_written_is_read_again(algorithm: int, flags: int) -> None:
    timing = Timing(*range(1, 9))
    key = make_key(EXAMPLE, timing, flags, algorithm)
    assert read_key(key.public_text().encode(), key.private_text().encode()) == key


def test_leading_zero_octets_may_be_left_out() -> None:
    key = Key(EXAMPLE, 257, ECDSAP256SHA256, bytes(2) + b"\7" * 30)
    shorter = key.private_text().replace("AAAHBwcH", "BwcHBwcH")
    shortened = "PrivateKey: BwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcH"
    lines = [shortened if line.startswith("PrivateKey") else line for line in shorter.splitlines()]
    assert read_key(key.public_text().encode(), "\r\n".join(lines).encode()) == key


@pytest.mark.parametrize(
    ("public", "private", "message"),
    [
        ("", PRIVATE, "needs one DNSKEY record"),
        (PUBLIC.replace("DNSKEY", "TXT"), PRIVATE, "needs one DNSKEY record"),
        (PUBLIC.replace(" 3 13 ", " x 13 "), PRIVATE, "damaged"),
        (PUBLIC.replace("AjPk", "!!!!"), PRIVATE, "damaged"),
        (PUBLIC.replace("257", "0"), PRIVATE, "the flags 0 cannot sign"),
        (PUBLIC.replace("AjPk", "BjPk"), PRIVATE, "not of the same key"),
        (PUBLIC, "", "Private-key-format"),
        (PUBLIC, PRIVATE.replace("Algorithm: 13", "Algorithm: 15"), "another algorithm"),
        (PUBLIC, PRIVATE.replace("PrivateKey: C", "PrivateKey: "), "missing or damaged"),
        (PUBLIC, PRIVATE.replace("PrivateKey:", "Private:"), "missing or damaged"),
        (PUBLIC, PRIVATE.replace("Publish: 2026", "Publish: 26"), "Publish: .* no time"),
    ],
)
def test_what_is_wrong_with_a_key_is_told(public: str, private: str, message: str) -> None:
    with pytest.raises(ValueError, match=message) as raised:
        read_key(public.encode(), private.encode())
    assert "yjplSLz" not in str(raised.value)


def test_other_algorithms_are_refused() -> None:
    with pytest.raises(ValueError, match="algorithm 8 is not supported"):
        Key(EXAMPLE, 257, 8, b"x" * 32)


@pytest.mark.parametrize(
    ("name", "owner"),
    [
        ("Kexample.com.+013+09369.key", "example.com."),
        ("K.+015+00001.private", "."),
        ("Ka%2Fb.test.+013+00001.private", "a/b.test."),
        ("Kexample.com.+013+09369.state", None),
        ("rrdns.yaml", None),
        ("Ka..b.+013+09369.key", None),
    ],
)
def test_a_files_name_tells_whose_key_it_is(name: str, owner: str | None) -> None:
    found = read_file_name(name)
    assert (None if found is None else found.owner) == (None if owner is None else from_text(owner))


def test_a_files_name_escapes_what_it_cannot_have() -> None:
    key = make_key(from_text("a/\\.\\003.test."))
    found = read_file_name(key.file_stem + ".key")
    assert key.file_stem.startswith("Ka%2F%2E%03.test.+013+")
    assert found is not None
    assert (found.owner, found.tag) == (key.owner, key.tag)


def test_the_metadata_tells_what_a_key_does_when() -> None:
    key = make_key(EXAMPLE, Timing(created=1, publish=10, activate=20, inactive=30, delete=40))
    assert [key.is_published(now) for now in (9, 10, 39, 40)] == [False, True, True, False]
    assert [key.is_active(now) for now in (19, 20, 29, 30)] == [False, True, True, False]
    assert last_change([key], 25) == 20
    assert last_change([], 25) == 0


def test_a_key_without_metadata_is_in_use_and_one_that_was_only_created_is_not() -> None:
    assert make_key(EXAMPLE, Timing()).is_active(1)
    assert not make_key(EXAMPLE, Timing(created=1)).is_published(2)
    # As BIND: whoever tells when it signs means it to be there.
    assert make_key(EXAMPLE, Timing(activate=5)).is_published(1)
    assert make_key(EXAMPLE, Timing(activate=5)).is_active(5)


def test_pem_files_are_read() -> None:
    form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8
    for algorithm in (ECDSAP256SHA256, ED25519):
        key = make_key(EXAMPLE, algorithm=algorithm)
        data = key.pair.private_bytes(*form, serialization.NoEncryption())
        assert import_key(data, EXAMPLE, 257, key.timing) == key


def test_pem_files_of_others_are_refused() -> None:
    form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8
    other = ec.generate_private_key(ec.SECP384R1())
    data = other.private_bytes(*form, serialization.NoEncryption())
    with pytest.raises(ValueError, match=r"algorithm 14 is not supported \(ECDSAP384SHA384\)"):
        import_key(data, EXAMPLE, 257, Timing())
    with pytest.raises(ValueError, match="not a PEM file"):
        import_key(b"-----BEGIN x", EXAMPLE, 257, Timing())
    secret = serialization.BestAvailableEncryption(b"x")
    locked = ed25519.Ed25519PrivateKey.generate().private_bytes(*form, secret)
    with pytest.raises(ValueError, match="unencrypted private key"):
        import_key(locked, EXAMPLE, 257, Timing())


def test_equal_keys_are_equal() -> None:
    assert make_key(EXAMPLE) == make_key(EXAMPLE) != replace(make_key(EXAMPLE), flags=256)


def test_what_powerdns_exports_is_imported() -> None:
    key = make_key(EXAMPLE)
    assert import_key(key.private_text().encode(), EXAMPLE, 257, key.timing) == key
    with pytest.raises(ValueError, match="has no Algorithm"):
        import_key(b"Private-key-format: v1.2", EXAMPLE, 257, Timing())
