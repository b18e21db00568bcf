"""Tests applying changed profile records to hosted zones without reading their files."""

from pathlib import Path

import pytest
from support.machines.programs import require_extension
from support.worlds.configurations import OF_FILES

from rrdns.config.files.loader import LoadResult, load
from rrdns.features.whole_zones.profile_update import with_known_zones
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX

HEAD = "@ 60 SOA ns.panel.test. root.panel.test. 7 7200 900 1209600 300\n@ 60 NS ns.panel.test.\n"
PROFILES = OF_FILES.replace(
    "domains:\n",
    """\
  other: {nameservers: [ns1.example.com.], mx: 5 mx1.example.com.}
domains:
  - names: [listed.test]
  - {profile: other, zone_files: "*.other"}
""",
)


@pytest.fixture
def before(tmp_path: Path) -> LoadResult:
    """Return a configuration with hosted zones under two profiles; one file has an error."""
    for name, more in (("own.test.zone", ""), ("broken.test.zone", "x\n"), ("more.test.other", "")):
        (tmp_path / name).write_text(f"$ORIGIN {name[:-5].rstrip('.')}.\n{HEAD}{more}")
    return _load(tmp_path, PROFILES)


def _load(directory: Path, text: str) -> LoadResult:
    directory.mkdir(exist_ok=True)
    (directory / "rrdns.yaml").write_text(text)
    return load(directory / "rrdns.yaml", tolerant=True)


def test_each_has_the_new_records_of_its_profile(before: LoadResult, tmp_path: Path) -> None:
    # Without the extension this shortcut changes no zone, and the full reload does.
    require_extension("rrdns.features.whole_zones._fast_reader")
    new = _load(tmp_path / "empty", PROFILES.replace("mx: 10", "mx: 20"))
    found = with_known_zones(new.config, new.known.earlier, before.config, before.known.earlier)
    assert found is not None
    config, earlier = found
    preferences = {}
    for name in ("own.test", "broken.test", "more.test"):
        rdata = config.zones[from_text(name)].contents.rrsets[b""][MX].rdatas[0]
        preferences[name] = int.from_bytes(rdata[:2], "big")
    # The file with the error has to be read again.
    assert preferences == {"own.test": 20, "broken.test": 10, "more.test": 5}
    assert from_text("broken.test") not in earlier.apexes.values()
    assert len(earlier.apexes) == 2


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("", ""),
        ('"*.other"', '"*.others"'),
        ("mx: 10", "records: {old: [{type: DNAME, value: new.test.}]}\n    mx: 20"),
        (
            "mx: 10 mx1.example.com.\n",
            "mx: 20 mx1.example.com.\n",
        ),
    ],
)
def test_more_than_other_records_needs_the_files(
    before: LoadResult, tmp_path: Path, old: str, new: str
) -> None:
    text = PROFILES.replace(old, new)
    if old.endswith("\n"):
        text = text.replace("[listed.test]", "[own.test]")
    made = _load(tmp_path / "empty", text)
    earlier = before.known.earlier
    assert with_known_zones(made.config, made.known.earlier, before.config, earlier) is None


def test_a_zone_of_our_own_takes_the_name(before: LoadResult, tmp_path: Path) -> None:
    text = PROFILES.replace("mx: 10", "mx: 20").replace(
        "zones:\n", "zones:\n  own.test: {nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}}\n"
    )
    made = _load(tmp_path / "empty", text)
    earlier = before.known.earlier
    assert with_known_zones(made.config, made.known.earlier, before.config, earlier) is None


def test_zones_of_primaries_are_left_to_them(tmp_path: Path) -> None:
    (tmp_path / "own.test.zone").write_text(f"$ORIGIN own.test.\n{HEAD}")
    fetched = "  - {names: [fetched.test], primaries: [{address: 192.0.2.53}]}\n"
    before = _load(tmp_path, OF_FILES + fetched)
    assert from_text("fetched.test") in before.config.zones
    new = _load(tmp_path / "empty", OF_FILES.replace("mx: 10", "mx: 20") + fetched)
    earlier = before.known.earlier
    found = with_known_zones(new.config, new.known.earlier, before.config, earlier)
    assert found is not None
    assert from_text("own.test") in found[0].zones
    assert from_text("fetched.test") not in found[0].zones
