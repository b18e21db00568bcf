"""requirements/ pins exactly the dependencies of pyproject.toml, with no stale entries."""

import re
import tomllib
from typing import NamedTuple

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from tools.lock import EVERYTHING, LOCKS, PROJECT, PYTHON, plan

DOCUMENT = tomllib.loads(PROJECT.read_text())
GROUPS = DOCUMENT["dependency-groups"]
FILES = sorted(plan(DOCUMENT))
PIN = re.compile(r"([a-z0-9-]+)==(\S+)(?: ; .*)? \\")
HASH = re.compile(r"    --hash=sha256:[0-9a-f]{64}(?: \\)?")


class Pin(NamedTuple):
    """One pinned library in a requirements file."""

    version: str
    hashes: list[str]
    notes: list[str]

    @property
    def is_direct(self) -> bool:
        """Whether the library is a direct dependency, according to uv's `via` comments."""
        return any("rrdns (pyproject.toml" in note for note in self.notes)


def pins(file: str) -> dict[str, Pin]:
    found: dict[str, Pin] = {}
    pin = Pin("", [], [])
    for line in (LOCKS / file).read_text().splitlines():
        if match := PIN.fullmatch(line):
            found[match[1]] = pin = Pin(match[2], [], [])
        elif HASH.fullmatch(line):
            pin.hashes.append(line)
        else:
            assert line.lstrip().startswith("#")
            pin.notes.append(line)
    return found


def asked(file: str) -> list[Requirement]:
    """Return the dependencies in pyproject.toml that the given requirements file must cover."""
    wanted = []
    extras = DOCUMENT["project"].get("optional-dependencies", {})
    for word in plan(DOCUMENT)[file]:
        match word.partition("="):
            case ("pyproject.toml", _, _):
                wanted += DOCUMENT["project"]["dependencies"]
            case ("--all-extras", _, _):
                wanted += [one for extra in extras.values() for one in extra]
            case ("--extra", _, name):
                wanted += extras[name]
            case ("--group", _, name):
                wanted += GROUPS[name]
    return [one for one in map(Requirement, wanted) if one.name != "rrdns"]


def test_each_part_has_its_file() -> None:
    assert sorted(path.name for path in LOCKS.iterdir()) == FILES


@pytest.mark.parametrize("file", FILES)
def test_the_lock_and_pyproject_agree(file: str) -> None:
    pinned = pins(file)
    wanted = {canonicalize_name(one.name): one for one in asked(file)}
    assert wanted
    for name, one in wanted.items():
        version = pinned[name].version if name in pinned else None
        fits = version is not None and one.specifier.contains(version, prereleases=True)
        assert fits, f"pyproject.toml wants {one}, requirements/{file} has {version}: run make lock"
    gone = {name for name, pin in pinned.items() if pin.is_direct} - set(wanted)
    assert not gone, f"pyproject.toml does not name {gone} any more: run make lock"


@pytest.mark.parametrize("file", FILES)
def test_each_lower_bound_is_the_pinned_release(file: str) -> None:
    """No test runs with an older release, so pyproject.toml must not allow one."""
    pinned = pins(file)
    for one in asked(file):
        version = pinned[canonicalize_name(one.name)].version
        assert f">={version}" in map(str, one.specifier), f"write >={version} instead of {one}"


@pytest.mark.parametrize("file", FILES)
def test_the_files_can_be_installed_together_and_every_pin_has_hashes(file: str) -> None:
    everything = pins(EVERYTHING)
    for name, pin in pins(file).items():
        assert pin.hashes
        # A library must have the same version here as in everything.txt, if it is listed there.
        assert everything.get(name, pin).version == pin.version


def test_build_requirements_match_the_pins() -> None:
    assert DOCUMENT["build-system"]["requires"] == GROUPS["build"]


def test_the_dev_extra_includes_the_other_extras() -> None:
    extras = DOCUMENT["project"]["optional-dependencies"]
    (itself,) = (one for one in map(Requirement, extras["dev"]) if one.name == "rrdns")
    assert itself.extras == set(extras) - {"dev"}


def test_the_lock_is_for_the_required_python() -> None:
    assert DOCUMENT["project"]["requires-python"] == f">={PYTHON}"


@pytest.mark.parametrize("name", GROUPS)
def test_no_group_fetches_rrdns_from_the_index(name: str) -> None:
    assert "rrdns" not in {canonicalize_name(Requirement(text).name) for text in GROUPS[name]}


def test_the_package_and_the_image_get_no_development_tools() -> None:
    shipped = {one.name for file in FILES if file.startswith("run") for one in asked(file)}
    assert "apprise" in shipped
    assert "pytest" not in shipped
