"""Tests which misplaced key files prevent rrdns from generating a zone's first key."""

from pathlib import Path

import pytest
from support.worlds.signing import USED

from rrdns.features.dnssec.key_directory import KeyDirectory, KeyFileError
from rrdns.model.names import from_text

ZONE, OTHER = from_text("example.com."), from_text("other.test.")


@pytest.fixture
def directory(tmp_path: Path) -> KeyDirectory:
    return KeyDirectory(tmp_path / "keys")


@pytest.mark.parametrize(
    ("place", "message"),
    [
        ("keys/{}", "is in the wrong place: move it to .*/keys/Kexample.com.*private$"),
        ("{}.bak", "is in the wrong place: move it to .*/keys/Kexample.com.*private$"),
        # Key files from Knot and PowerDNS, whose names do not follow BIND's convention.
        ("0a1b2c.pem", "run rrdns dnssec import example.com FILE"),
        ("keys/keys/0a1b2c.pem", "run rrdns dnssec import example.com FILE"),
        ("example.com.key", "run rrdns dnssec import example.com FILE"),
        ("export", "run rrdns dnssec import example.com FILE"),
    ],
)
def test_a_misplaced_key_prevents_a_new_first_key(
    directory: KeyDirectory, place: str, message: str
) -> None:
    private = directory.path / f"{directory.generate(ZONE, 13, USED).file_stem}.private"
    private.with_suffix(".key").unlink()
    moved = directory.path / place.format(private.name)
    moved.parent.mkdir(parents=True, exist_ok=True)
    private.rename(moved)
    with pytest.raises(KeyFileError, match=message):
        KeyDirectory(directory.path).find(ZONE, 0, was_signed=False, may_be_made=True)


def test_the_keys_of_others_keep_no_zone_from_its_first(directory: KeyDirectory) -> None:
    directory.generate(OTHER, 13, USED)
    below = KeyDirectory(directory.path / "old")
    name = f"{below.generate(OTHER, 13, USED).file_stem}.private"
    (below.path / name).rename(directory.path / f".{name}.swp")
    # A symlink as created by `ldns-keygen -s`.
    (directory.path / ".private").symlink_to(
        f"{directory.generate(OTHER, 13, USED).file_stem}.private"
    )
    # A temporary file left by a server that crashed while writing a first key.
    unfinished = directory.generate(ZONE, 13, USED).file_stem
    (directory.path / f"{unfinished}.private").rename(directory.path / f"{unfinished}.tmp")
    (directory.path / f"{unfinished}.key").unlink()
    (directory.path / "Kdhcp.+163+00007.private").write_text(
        "Private-key-format: v1.3\nAlgorithm: 163 (HMAC_SHA256)\nKey: x\n"
    )
    assert directory.find(ZONE, 0, was_signed=False, may_be_made=True) is None
