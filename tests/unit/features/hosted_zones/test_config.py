"""Tests loading customers' zone files and overlaying their profile's records."""

import shutil
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from support.worlds.configurations import OF_FILES

from rrdns.config.files.loader import load
from rrdns.features.hosted_zones import config as hosted_zones
from rrdns.features.hosted_zones.overlay import OverlayResult, Sets
from rrdns.model.errors import ConfigError, Severity
from rrdns.model.names import from_text, to_text
from rrdns.model.rrtypes import CNAME, DNAME, DNSKEY, DS, MX, NS, A
from rrdns.model.settings import Config
from rrdns.model.zone_map import packed_zones
from rrdns.model.zones import Zone

BAD = Path(__file__).parents[3] / "config/bad"
HEAD = """\
$TTL 3600
@ IN SOA NS1.panel.test. hostmaster.panel.test. 2026010101 7200 900 1209600 300
@ NS ns1.panel.test.
"""


@pytest.fixture
def path(tmp_path: Path) -> Path:
    """Return the path of a configuration that loads `*.zone` from its own directory."""
    config_path = tmp_path / "rrdns.yaml"
    config_path.write_text(OF_FILES)
    return config_path


def _write(path: Path, name: str, text: str = HEAD) -> None:
    (path.parent / f"{name}.zone").write_text(text)


def _zone(config: Config, name: str) -> Zone:
    return config.zones[from_text(f"{name}.")]


def test_a_zone_is_as_its_owner_wrote_it_but_for_the_mx(path: Path) -> None:
    _write(path, "shop.test", f"{HEAD}@ MX 10 mail\nwww 60 A 192.0.2.80\n")
    loaded = load(path)
    assert loaded.config.domain_count == 1
    assert [to_text(apex) for apex, _ in loaded.config.hosted_zones()] == ["shop.test."]
    zone = _zone(loaded.config, "shop.test")
    assert zone.hosted is not None
    assert (zone.hosted.profile, zone.hosted.file) == (
        "default",
        str(path.parent / "shop.test.zone"),
    )
    soa, rrsets = zone.contents.soa, zone.contents.rrsets
    assert (to_text(soa.mname), to_text(soa.rname)) == ("NS1.panel.test.", "hostmaster.panel.test.")
    assert (soa.serial, soa.is_serial_given, soa.minimum_seconds) == (2026010101, True, 300)
    assert (soa.refresh_seconds, soa.retry_seconds, soa.expire_seconds) == (7200, 900, 1209600)
    assert soa.ttl_seconds == 3600
    assert rrsets[b""][MX].rdatas == (b"\0\x0a" + from_text("mx1.example.com."),)
    assert rrsets[b"\3www"][A].rdatas == (b"\xc0\0\x02\x50",)
    assert rrsets[b"\3www"][A].ttl_seconds == 60
    (note,) = [each for each in loaded.advice if each.severity is Severity.INFO]
    assert "the profile's records replace @ MX 10 mail.shop.test." in note.message


def test_other_replaced_records_are_reported_by_their_type(path: Path) -> None:
    path.write_text(OF_FILES.replace("    mx:", "    overlay: nameservers\n    mx:"))
    _write(path, "shop.test")
    (note,) = [each for each in load(path).advice if each.severity is Severity.INFO]
    assert note.message.endswith("replace @ NS")


def test_the_soa_names_the_zone_before_the_file_does(path: Path) -> None:
    _write(path, "customer-17", HEAD.replace("@", "shop.test."))
    assert to_text(_zone(load(path).config, "shop.test").apex) == "shop.test."


def test_signatures_are_left_out_where_the_profile_signs(path: Path) -> None:
    path.write_text(
        OF_FILES.replace("    mx:", "    dnssec: true\n    mx:") + "server: {watch: false}\n"
    )
    digest = "AB" * 32
    _write(
        path,
        "shop.test",
        f"{HEAD}@ DNSKEY 257 3 13 {'A' * 86}==\nsub NS ns.sub\nns.sub A 192.0.2.1\n"
        f"sub DS 1 13 2 {digest}\n",
    )
    config = load(path).config
    rrsets = _zone(config, "shop.test").contents.rrsets
    assert DNSKEY not in rrsets[b""]
    assert DS in rrsets[b"\3sub"]
    assert config.signed == {"default", from_text("shop.test.")}


def test_the_readable_part_of_a_broken_file_is_served(path: Path) -> None:
    _write(
        path,
        "shop.test",
        f"{HEAD}@ CNAME www\nwww A 192.0.2.80\nbad A x\nftp CNAME www\nftp A 192.0.2.1\n"
        "twice CNAME www\ntwice CNAME ftp\nold DNAME www\nold DNAME ftp\n",
    )
    _write(path, "empty.test", "")
    with pytest.raises(ConfigError):
        load(path)
    loaded = load(path, tolerant=True)
    rrsets = _zone(loaded.config, "shop.test").contents.rrsets
    assert rrsets[b""].keys() == {NS, MX}
    assert rrsets[b"\3www"].keys() == {A}
    assert rrsets[b"\3ftp"].keys() == {CNAME}
    assert len(rrsets[b"\5twice"][CNAME].rdatas) == len(rrsets[b"\3old"][DNAME].rdatas) == 1
    assert loaded.broken_zones.keys() == {
        str(path.parent / f"{name}.test.zone") for name in ("shop", "empty")
    }
    # The zone is marked as partial, so names that could not be read get no negative answer.
    profile = loaded.config.profiles["default"].contents
    assert _zone(loaded.config, "empty.test").contents == replace(profile, is_partial=True)


def test_an_unexpected_error_in_one_file_harms_no_other(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    _write(path, "shop.test", f"{HEAD}www A 192.0.2.80\n$GENERATE 1-2 a$ A 192.0.2.$\n")
    _write(path, "blog.test")
    make = hosted_zones.overlaid

    def overlaid(sets: Sets, *others: Any) -> OverlayResult:
        if b"\3www" in sets:
            raise OverflowError("too much")
        return make(sets, *others)

    monkeypatch.setattr(hosted_zones, "overlaid", overlaid)
    loaded = load(path, tolerant=True)
    assert _zone(loaded.config, "blog.test").contents.rrsets[b""].keys() == {NS, MX}
    contents = _zone(loaded.config, "shop.test").contents
    assert (contents.rrsets[b""].keys(), contents.is_partial) == ({NS, MX}, True)
    (why,) = loaded.broken_zones.values()
    assert "shop.test.zone:1:1: this zone cannot be served: OverflowError: too much" in why


@pytest.mark.parametrize("sizes", [[70_000], [255] * 257, [255] * 255 + [254], [255] * 255 + [0]])
def test_a_text_that_fits_into_no_message_is_an_error_of_its_file(path: Path, sizes) -> None:
    strings = " ".join(f'"{"x" * size}"' for size in sizes)
    _write(path, "shop.test", f"{HEAD}a TXT {strings}\nwww A 192.0.2.80\n")
    loaded = load(path, tolerant=True)
    assert _zone(loaded.config, "shop.test").contents.rrsets.keys() == {b"", b"\3www"}
    (why,) = loaded.broken_zones.values()
    assert "shop.test.zone:4:1: the record's data is longer than the limit of 65280 bytes" in why


@pytest.mark.parametrize("dnssec", ["true", "false"])
def test_the_second_file_of_a_zone_is_refused(path: Path, dnssec: str) -> None:
    path.write_text(OF_FILES.replace("    mx:", f"    dnssec: {dnssec}\n    mx:"))
    for name in ("a", "b"):
        _write(path, name, HEAD.replace("@ IN SOA", "shop.test. IN SOA"))
    messages = [each.message for each in load(path, tolerant=True).problems]
    first = path.parent / "a.zone"
    assert f"the zone shop.test is already defined in {first}: keep one of the two" in messages


def test_a_cname_alone_at_the_apex_leaves_the_profile(path: Path) -> None:
    _write(path, "shop.test", "@ 60 CNAME www.panel.test.\n")
    config = load(path, tolerant=True).config
    assert _zone(config, "shop.test").contents.rrsets[b""].keys() == {NS, MX}


def test_only_the_first_remarks_are_reported(path: Path) -> None:
    _write(path, "shop.test", HEAD + "bad A x\n" * 150)
    problems = load(path, tolerant=True).problems
    assert len([each for each in problems if each.file.endswith(".zone")]) == 101
    assert any(each.message.startswith("150 messages") for each in problems)


def test_a_profile_that_is_missing_is_reported_once(path: Path) -> None:
    path.write_text(OF_FILES.replace("- zone", "- profile: other\n    zone"))
    _write(path, "shop.test")
    with pytest.raises(ConfigError, match="there is no profile other") as caught:
        load(path)
    assert len(caught.value.problems) == 1


def test_the_broken_examples_leave_the_good_ones(tmp_path: Path) -> None:
    shutil.copytree(BAD / "hosted-zones", tmp_path / "hosted-zones")
    shutil.copy(BAD / "hosted-zones.yaml", tmp_path)
    config = load(tmp_path / "hosted-zones.yaml", tolerant=True).config
    assert sorted(to_text(apex) for apex, _ in config.hosted_zones()) == [
        "apex-cname.test.",
        "broken.test.",
        "signed.test.",
        "without-ns.test.",
        "without-soa.test.",
    ]


def test_a_zone_of_an_earlier_load_is_taken_as_it_is(path: Path) -> None:
    # A zone without NS records at its apex gets a warning on every load.
    _write(path, "shop.test", HEAD.replace("@ NS", "sub NS"))
    first = load(path)
    again = load(path, cache=first.cache)
    apex = from_text("shop.test.")
    assert packed_zones(again.config.zones)[apex] is packed_zones(first.config.zones)[apex]
    assert again.problems == first.problems != ()
    path.write_text(OF_FILES.replace("10 mx1", "20 mx1"))
    other = load(path, cache=first.cache)
    assert packed_zones(other.config.zones)[apex] != packed_zones(first.config.zones)[apex]


@pytest.mark.parametrize("more", ["", "ns.panel.test. A 192.0.2.53\n"])
def test_another_text_of_a_plain_file_makes_its_zone_alone(path: Path, more: str) -> None:
    _write(path, "shop.test", f"{HEAD}www A 192.0.2.80\n{more}")
    file = str(path.parent / "shop.test.zone")
    earlier = load(path).cache.earlier
    other = f"{HEAD}www A 192.0.2.81\n{more}"
    repacked = earlier.remade(file, other.encode())
    _write(path, "shop.test", other)
    apex = from_text("shop.test.")
    if repacked is not None:
        # Without the C extension, `remade` returns None and a full reload is needed.
        assert repacked == (apex, packed_zones(load(path).config.zones)[apex])
    assert earlier.remade("unknown", other.encode()) is None


def test_a_file_with_warnings_needs_a_full_reload(path: Path) -> None:
    _write(path, "shop.test", HEAD.replace("@ NS", "sub NS"))
    file = str(path.parent / "shop.test.zone")
    assert load(path).cache.earlier.remade(file, HEAD.encode()) is None


@pytest.mark.parametrize("dnssec", ["true", "false"])
def test_a_backup_copy_of_the_file_is_reported_and_ignored(path: Path, dnssec: str) -> None:
    path.write_text(OF_FILES.replace("    mx:", f"    dnssec: {dnssec}\n    mx:"))
    _write(path, "Copy of shop.test", f"{HEAD}www A 192.0.2.80\n")
    _write(path, "shop.test", f"{HEAD}www A 192.0.2.81\n")
    loaded = load(path)
    www = _zone(loaded.config, "shop.test").contents.rrsets[b"\3www"][A]
    assert www.rdatas == (b"\xc0\0\x02\x51",)
    first = path.parent / "shop.test.zone"
    (problem,) = [each for each in loaded.problems if "is already defined in" in each.message]
    assert problem.file == str(path.parent / "Copy of shop.test.zone")
    assert (
        problem.message == f"the zone shop.test is already defined in {first}: keep one of the two"
    )


def test_files_of_the_name_server_are_no_zones_of_customers(path: Path) -> None:
    _write(path, "shop.test")
    _write(path, "root")
    loaded = load(path)
    assert [to_text(apex) for apex, _ in loaded.config.hosted_zones()] == ["shop.test."]
    (message,) = [
        each.message for each in loaded.advice + loaded.problems if "left out" in each.message
    ]
    assert message.endswith("root.zone")


def test_a_directory_that_cannot_be_read_is_not_empty(path: Path) -> None:
    loop = path.parent / "loop"
    loop.symlink_to(loop)
    path.write_text(OF_FILES.replace("*.zone", "loop/*.zone"))
    messages = [str(each) for each in load(path, tolerant=True).problems]
    (problem,) = (each for each in messages if "zone_files" in each)
    assert f"zone_files: {loop} cannot be read: " in problem


def test_the_first_item_that_finds_a_file_has_it(path: Path) -> None:
    _write(path, "shop.test")
    _write(path, "other.test")
    gold = "  gold: {nameservers: ns1.example.com., mx: 5 mx1.example.com.}\n"
    text = OF_FILES.replace("profiles:\n", f"profiles:\n{gold}")
    item = "  - {profile: gold, zone_files: shop.test.zone}\n"
    path.write_text(text.replace("domains:\n", f"domains:\n{item}"))
    config = load(path).config
    assert {to_text(apex): profile.name for apex, profile in config.hosted_zones()} == {
        "shop.test.": "gold",
        "other.test.": "default",
    }
    path.write_text(text + item)
    messages = [str(each) for each in load(path).problems]
    (problem,) = (each for each in messages if "zone_files" in each)
    assert problem.endswith(
        "earlier items of `domains` already match all these files: move this item up"
    )


def test_files_that_others_include_are_no_zones(path: Path) -> None:
    _write(path, "beginning")
    _write(path, "records", "www A 192.0.2.80\n")
    _write(path, "shop.test", "$INCLUDE beginning.zone\n$INCLUDE records.zone\n")
    loaded = load(path)
    assert [to_text(apex) for apex, _ in loaded.config.hosted_zones()] == ["shop.test."]
    assert b"\3www" in _zone(loaded.config, "shop.test").contents.rrsets
    assert [each for each in loaded.advice if each.severity is not Severity.INFO] == []


def test_an_included_file_is_no_zone_whatever_it_says(path: Path) -> None:
    _write(path, "head", f"$ORIGIN head.include.\n{HEAD}")
    assert [to_text(apex) for apex, _ in load(path).config.hosted_zones()] == ["head.include."]
    _write(path, "shop.test", f"{HEAD}$INCLUDE head.zone\n")
    assert [to_text(apex) for apex, _ in load(path).config.hosted_zones()] == ["shop.test."]
