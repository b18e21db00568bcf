"""Tests the warnings of `rrdns check-config` about DNSSEC key files."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest
from support.stages.verbs import Rrdns
from support.worlds.signing import USED

from rrdns.features.dnssec.key_directory import KeyDirectory
from rrdns.model.names import from_text

ZONE = from_text("example.com.")


def _readable(private: Path) -> None:
    private.chmod(0o644)


def _garbled(private: Path) -> None:
    private.write_text("x")


def _of_another_zone(private: Path) -> None:
    for kind in ("key", "private"):
        file = private.with_suffix(f".{kind}")
        file.rename(str(file).replace("example.com", "example.net"))


def _of_nobody(private: Path) -> None:
    private.rename(private.with_name("exported.private"))
    private.with_suffix(".key").unlink()


@pytest.mark.parametrize(
    ("harm", "said"),
    [
        (lambda _: None, ""),
        (_readable, "group or others may access this file: run chmod 600"),
        (_garbled, "not a private key in BIND's format"),
        (_of_another_zone, "there is no key of example.com: copy its key files"),
        (
            _of_nobody,
            "the file name does not say which zone this key belongs to: run rrdns dnssec import",
        ),
    ],
)
def test_a_key_that_the_server_cannot_use_is_a_warning(
    rrdns: Rrdns, config_path: Path, tmp_path: Path, harm: Callable[[Path], None], said: str
) -> None:
    directory = KeyDirectory(tmp_path / "keys")
    text = config_path.read_text().replace("  example.com:\n", "  example.com:\n    dnssec: true\n")
    config_path.write_text(f"{text}dnssec: {{keys: keys, generate: false}}\n")
    harm(directory.path / f"{directory.generate(ZONE, 13, USED).file_stem}.private")
    done = rrdns("check-config")
    assert done.exit_code == 0
    assert said in done.stderr
    assert bool(done.stderr) is bool(said)


def test_a_key_of_another_zone_is_no_key_of_this_one(
    rrdns: Rrdns, config_path: Path, tmp_path: Path
) -> None:
    KeyDirectory(tmp_path / "keys").generate(from_text("example.net."), 13, USED)
    text = config_path.read_text().replace("  example.com:\n", "  example.com:\n    dnssec: true\n")
    config_path.write_text(f"{text}dnssec: {{keys: keys}}\n")
    said = "found a key for example.net. but none for example.com, so a new key will be generated"
    assert said in rrdns("check-config").stderr


def test_a_domain_of_a_profile_has_no_key_of_its_own(
    rrdns: Rrdns, config_path: Path, tmp_path: Path
) -> None:
    directory = KeyDirectory(tmp_path / "keys")
    directory.generate(from_text("default.profile."), 13, USED)
    key = directory.generate(from_text("customer.test."), 13, USED)
    text = config_path.read_text().replace("  default:\n", "  default:\n    dnssec: true\n")
    config_path.write_text(f"{text}dnssec: {{keys: keys}}\n")
    said = "the key of the profile default signs"
    assert f"{key.file_stem}: this key is unused, because {said}" in rrdns("check-config").stderr
    file = str(directory.path / f"{key.file_stem}.private")
    done = rrdns("dnssec", "import", "customer.test", file)
    assert (done.exit_code, said in done.stderr) == (2, True)


def test_a_domain_may_have_a_copy_of_the_key_of_its_profile(
    rrdns: Rrdns, config_path: Path, tmp_path: Path
) -> None:
    directory = KeyDirectory(tmp_path / "keys")
    key = directory.generate(from_text("other.profile."), 13, USED)
    text = config_path.read_text().replace("  default:\n", "  default:\n    dnssec: true\n")
    config_path.write_text(f"{text}dnssec: {{keys: keys}}\n")
    # No warning: a profile without a key starts with a copy of another profile's key.
    assert rrdns("check-config").stderr == ""
    for owner in ("default.profile.", "customer.test."):
        directory.write(replace(key, owner=from_text(owner)))
    assert rrdns("check-config").stderr == ""


def test_another_machine_has_no_keys_to_look_at(rrdns: Rrdns, config_path: Path) -> None:
    text = config_path.read_text().replace("  example.com:\n", "  example.com:\n    dnssec: true\n")
    config_path.write_text(f"{text}dnssec: {{keys: /nowhere/keys, generate: false}}\n")
    assert rrdns("check-config").stderr == ""


def test_before_the_first_start_there_are_no_keys(rrdns: Rrdns, config_path: Path) -> None:
    text = config_path.read_text().replace("  example.com:\n", "  example.com:\n    dnssec: true\n")
    config_path.write_text(f"{text}dnssec: {{keys: keys}}\n")
    assert rrdns("check-config").stderr == ""
