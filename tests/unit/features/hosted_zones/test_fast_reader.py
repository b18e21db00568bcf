"""Tests that the compiled zone file reader produces the same bytes as the Python reader."""

from pathlib import Path
from random import Random
from typing import Any

import pytest
from support.machines.programs import missing
from support.zones.shapes import MAKERS, changed

from rrdns.config.files.loader import LoadResult, load
from rrdns.features.hosted_zones import fast_reader as plainzones
from rrdns.features.hosted_zones.fast_reader import cover_of, pack_plain
from rrdns.model.names import Name
from rrdns.model.zone_map import packed_zones

HEAD = (
    "$TTL 3600\n@ SOA ns.panel.test. root.panel.test. 7 7200 900 1209600 300\n@ NS ns.panel.test.\n"
)
CONFIGURATION = """\
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones:
  example.com:
    nameservers: {{ns1: 198.51.100.53, ns2: 203.0.113.53}}
    hosts: {{mx1: {{role: primary}}}}
profiles:
  default: {{nameservers: [ns1.example.com.], mx: 10 mx1.example.com., {more}}}
domains: [{{zone_files: "*.zone"}}]
"""
RECORDS = """\
records: {
  "": [{type: CAA, value: {flags: 0, tag: issue, value: ca.test}}],
  autodiscover: [{type: CNAME, value: auto.example.com.}],
  www: [{type: A, value: 192.0.2.80}],
  a.b.new: [{type: TXT, value: here}]}"""
OVERLAYS = {
    "usual": "",
    "none": "overlay: []",
    "nameservers": "overlay: [nameservers, mx]",
    "records": RECORDS,
    "below": "overlay: [mx-below]",
}


@pytest.fixture
def quick(monkeypatch: pytest.MonkeyPatch) -> list[bool]:
    """Return a list that records, for each file, whether the compiled reader handled it."""
    try:
        from rrdns.features.hosted_zones import _fast_reader as _plainzones
    except ImportError:
        missing("_plainzones is not built: RRDNS_NATIVE=require pip install -e .")
    results = []

    def note(*arguments: Any) -> tuple[Name, bytes, bool] | None:
        packed = _plainzones.pack_plain(*arguments)
        results.append(packed is not None)
        return packed

    monkeypatch.setattr(plainzones, "_pack_plain", note)
    return results


def _both(path: Path, monkeypatch: pytest.MonkeyPatch) -> tuple[LoadResult, LoadResult]:
    """Load a configuration twice: with the compiled reader, and with the Python reader."""
    one = load(path, tolerant=True)
    monkeypatch.setattr(plainzones, "_pack_plain", pack_plain)
    return one, load(path, tolerant=True)


def _write(directory: Path, more: str = "", **zones: str) -> Path:
    for name, text in zones.items():
        (directory / f"{name}.test.zone").write_text(text, newline="")
    path = directory / "rrdns.yaml"
    path.write_text(CONFIGURATION.format(more=more))
    return path


def _assert_same(one: LoadResult, other: LoadResult) -> None:
    quick, long = packed_zones(one.config.zones), packed_zones(other.config.zones)
    assert quick.keys() == long.keys()
    assert [apex for apex in quick if quick[apex] != long[apex]] == []
    assert (one.problems, one.advice) == (other.problems, other.advice)
    assert (one.config.sha256, one.files) == (other.config.sha256, other.files)
    cached, wanted = one.cache.earlier, other.cache.earlier
    assert (cached.apexes, cached.warnings) == (wanted.apexes, wanted.warnings)


@pytest.mark.parametrize("overlay", OVERLAYS)
@pytest.mark.untraced
def test_files_of_all_makes_are_read_alike(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, quick: list[bool], overlay: str
) -> None:
    texts = {
        f"{make.replace('_', '-')}{seed}": maker(
            f"{make.replace('_', '-')}{seed}.test", Random(seed)
        )
        for make, maker in MAKERS.items()
        for seed in range(5)
    }
    _assert_same(*_both(_write(tmp_path, OVERLAYS[overlay], **texts), monkeypatch))
    assert sum(quick) > len(quick) // 4


def test_files_after_accidents_are_read_alike(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, quick: list[bool]
) -> None:
    texts = {}
    for make, maker in MAKERS.items():
        for seed in range(12):
            name, random = f"{make.replace('_', '-')}{seed}", Random(seed)
            texts[name] = changed(maker(f"{name}.test", random), random)
    _assert_same(*_both(_write(tmp_path, **texts), monkeypatch))
    assert any(quick)


# Zone file lines, each mapped to whether the compiled reader handles it.
RECORD_LINES = {
    "": True,
    "www A 192.0.2.1\nwww A 192.0.2.2\n": True,
    'www 1h30m IN A 192.0.2.1 ; with a comment\n\n  \t\n\tTXT "same name"\r\n': True,
    "www A 192.0.2.1\nWWW A 192.0.2.1\n": False,
    "www 60 A 192.0.2.1\nwww 61 A 192.0.2.2\n": False,
    "www A 192.0.2.256\n": False,
    "www A 192.0.2.01\n": False,
    "www A 192.0.2\n": False,
    "www AAAA 2001:DB8::1\n": True,
    "www AAAA 1:2:3:4:5:6:7::\n": True,
    "www AAAA 1::2:3:4:5:6:7:8\n": False,
    "www AAAA ::ffff:192.0.2.1\n": False,
    "www CNAME Other.Test.\n": True,
    "www CNAME a\nwww CNAME b\n": False,
    "www CNAME a\nwww A 192.0.2.1\n": False,
    "@ CNAME www\n": False,
    "sub NS ns.sub\nns.sub A 192.0.2.1\n": True,
    '*.wild TXT "a\\"b\\;c" ( "d"\n ; between\n "" )\n': True,
    "text TXT plain\n": False,
    'text TXT "\\065"\n': False,
    "a.b.c.d MX 10 .\n": True,
    "a MX 65536 mail\n": False,
    "_sip._tcp SRV 0 5 5060 Sip.Panel.test.\n": True,
    '@ CAA 0 issue "ca.test"\n': True,
    '@ CAA 256 issue "ca.test"\n': False,
    "1 PTR host\n": True,
    "$ORIGIN sub\nwww A 192.0.2.1\n$ORIGIN Shop.TEST.\nwww A 192.0.2.2\n": True,
    "$TTL 60\nwww A 192.0.2.1\n": True,
    # These names probably lack a trailing dot, so the Python reader must warn about them.
    "www.shop.test A 192.0.2.1\n": False,
    "www CNAME www.shop.test\n": False,
    # A TTL of 1 means "automatic" in Cloudflare exports, and needs a warning.
    "www 1 A 192.0.2.1\n": False,
    "$GENERATE 1-3 host$ A 192.0.2.$\n": False,
    # A provider-specific record that an export hides in a comment, which must be reported.
    "; shop.test. 3600 IN ALIAS lb.test.\n": False,
    "other.test. A 192.0.2.1\n": False,
    "@ SOA a. b. 1 2 3 4 5\n": False,
    "www TYPE65280 \\# 0\n": False,
    "www CH A 192.0.2.1\n": False,
    "www A 192.0.2.1 192.0.2.2\n": False,
    "www A ( 192.0.2.1\n": False,
    "www A 192.0.2.1 )\n": False,
    f"{'a' * 64} A 192.0.2.1\n": False,
    f"{'.'.join(['a' * 61] * 4)} A 192.0.2.1\n": False,
    "b\u00fccher A 192.0.2.1\n": False,
    "".join(f"host{number} A 192.0.2.1\n" for number in range(400)): False,
}


@pytest.mark.parametrize("text", RECORD_LINES, ids=lambda text: repr(text[:30]))
def test_records_are_read_alike(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, quick: list[bool], text: str
) -> None:
    _assert_same(*_both(_write(tmp_path, shop=HEAD + text), monkeypatch))
    assert any(quick) is RECORD_LINES[text]


# The different ways in which a zone file can set its origin.
HEADS = (
    "shop.test. 60 IN SOA ns.panel.test. root.panel.test. 7 7200 900 1209600 300\n NS ns\n",
    "$ORIGIN shop.test.\n@ 60 SOA ns root 7 7200 900 1209600 300\n NS ns\n",
    "$ORIGIN test.\nshop 60 SOA ns root 7 7200 900 1209600 300\n NS ns\n",
    "shop.test 60 SOA ns root 7 7200 900 1209600 300\n NS ns\n",
    "other.test. 60 SOA ns root 7 7200 900 1209600 300\n NS ns\n",
    " 60 SOA ns root 7 7200 900 1209600 300\n NS ns\n",
    "@ SOA ns root 7 7200 900 1209600 300\n NS ns\nwww 60 A 192.0.2.1\nftp A 192.0.2.1\n",
    "@ SOA ns root 7 7200 900 1209600 300\r NS ns\r",
    "www.shop.test. 60 A 192.0.2.1\n@ SOA ns root 7 7200 900 1209600 300\n@ NS ns\n",
    "@ 60 A 192.0.2.1\n",
    "@ 60 NS ns\n",
    "",
)


@pytest.mark.parametrize("text", HEADS)
def test_the_zone_has_the_same_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, quick: list[bool], text: str
) -> None:
    _assert_same(*_both(_write(tmp_path, shop=text), monkeypatch))
    assert len(quick) == 1


def test_a_profile_whose_records_depend_on_the_owners_has_no_quick_way(tmp_path: Path) -> None:
    for more in ("DNAME, value: new.test.", "NS, value: new.test.", "MX, value: 5 new.test."):
        records = f"records: {{old: [{{type: {more}}}]}}"
        profile = load(_write(tmp_path, records)).config.profiles["default"]
        assert cover_of(profile, ["mx-below", "records"]) is None


def test_without_the_extension_the_python_reader_is_used() -> None:
    assert pack_plain(HEAD.encode(), "shop.test.zone", lambda _: None, b"", (), None, False) is None
