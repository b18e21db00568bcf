"""Tests that a first key is generated only if no peer has one and the parent has no DS."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from support.servers.fake_resolver import FakeResolver, fake_resolver
from support.worlds.signing import make_key

from rrdns.config.files.loader import load
from rrdns.features.dnssec import first_keys as firstkeys
from rrdns.features.dnssec import peer_key_lookup as otherkeys
from rrdns.features.dnssec.first_keys import (
    ForeignKeyError,
    SilentPeerError,
    UndecidedError,
    first_keys,
    key_mismatch_message,
)
from rrdns.features.dnssec.key_directory import KeyDirectory
from rrdns.features.dnssec.keys import Timing
from rrdns.model.names import from_text
from rrdns.model.settings import Config

ZONE = from_text("example.com.")
KEY = make_key(ZONE)
RECORD = KEY.public_text().splitlines()[-1].replace("IN", "60", 1)
TEXT = """\
server: {{listen: ["127.0.0.9:5399"], state_directory: .}}
dnssec: {{{dnssec}}}
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones:
  example.com: {{dnssec: true, nameservers: {{{nameservers}}}}}
profiles:
  default: {{dnssec: true, nameservers: [ns1.example.com., ns2.example.com.], mx: none}}
"""
FIRST, SECOND = "ns1: 127.0.0.9, ns2: 127.0.0.1", "ns1: 127.0.0.1, ns2: 127.0.0.9"


@pytest.fixture
def other(monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeResolver]:
    """A fake peer name server at 127.0.0.1."""
    with fake_resolver(RECORD) as server:
        monkeypatch.setattr(otherkeys, "_PORT", server.endpoint.port)
        monkeypatch.setattr(firstkeys, "_TURN_SECONDS", 0.01)
        yield server


def config_path(directory: Path) -> Path:
    return directory / "rrdns.yaml"


def configured(directory: Path, nameservers: str = FIRST, dnssec: str = "") -> Config:
    config_path(directory).write_text(TEXT.format(nameservers=nameservers, dnssec=dnssec))
    return load(config_path(directory)).config


@pytest.mark.parametrize("is_start", [True, False])
def test_no_key_is_made_while_another_server_signs(
    tmp_path: Path, other: FakeResolver, is_start: bool
) -> None:
    config, directory = configured(tmp_path), KeyDirectory(tmp_path / "keys")
    keys, refusals = first_keys(config, directory, [ZONE], 5, is_start=is_start)
    assert (keys, isinstance(refusals[ZONE], ForeignKeyError)) == ({}, True)
    assert f"127.0.0.1 signs example.com with the key {KEY.tag}, which is" in str(refusals[ZONE])
    assert f"{KEY.file_stem}.private" in str(refusals[ZONE])
    assert not directory.files()


def test_of_two_servers_that_begin_the_first_one_makes_the_key(
    tmp_path: Path, other: FakeResolver
) -> None:
    other.clear()
    directory = KeyDirectory(tmp_path / "keys")
    _, refusals = first_keys(configured(tmp_path, SECOND), directory, [ZONE], 5, is_start=True)
    assert isinstance(refusals[ZONE], UndecidedError)
    assert other.asked["example.com."] == 1
    # The second name server waits for the first, queries it again, and still finds no key.
    keys, _ = first_keys(configured(tmp_path, SECOND), directory, [ZONE], 5, is_start=False)
    assert other.asked["example.com."] == 3
    # CDS is published after two hours: one for caches, and one for the peer to catch up.
    assert keys[ZONE][0].timing.sync_publish == 5 + 7202
    directory = KeyDirectory(tmp_path / "more")
    assert first_keys(configured(tmp_path), directory, [ZONE], 5, is_start=True)[0]


def test_a_server_that_is_silent_holds_up_nothing_for_long(
    tmp_path: Path,
    other: FakeResolver,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
) -> None:
    monkeypatch.setattr(firstkeys, "_START_SECONDS", 0.01)
    monkeypatch.setattr(firstkeys, "_SECONDS", 0.01)
    other.silent.add("example.com.")
    config, directory = configured(tmp_path), KeyDirectory(tmp_path / "keys")
    _, refusals = first_keys(config, directory, [ZONE], 5, is_start=True)
    assert isinstance(refusals[ZONE], UndecidedError)
    keys, _ = first_keys(config, directory, [ZONE], 5, is_start=False)
    assert keys
    assert "127.0.0.1 did not answer, so its keys are unknown" in caplog.text


@pytest.mark.parametrize("is_first", [True, False])
def test_only_the_first_peer_generates_a_key_while_the_other_is_silent(
    tmp_path: Path, other: FakeResolver, monkeypatch: pytest.MonkeyPatch, is_first: bool
) -> None:
    other.silent.add("example.com.")
    monkeypatch.setattr(firstkeys, "_SECONDS", 0.2)
    configured(tmp_path, "ns1.example.net.: []")
    servers = ["127.0.0.9:5399", str(other.endpoint)][:: 1 if is_first else -1]
    with config_path(tmp_path).open("a") as file:
        file.write(f"other_servers: {servers}\n")
    config, directory = load(config_path(tmp_path)).config, KeyDirectory(tmp_path / "keys")
    keys, refusals = first_keys(config, directory, [ZONE], 5, is_start=False)
    assert bool(keys) is is_first
    if not is_first:
        assert isinstance(refusals[ZONE], SilentPeerError)
        assert "run `rrdns dnssec generate example.com`" in str(refusals[ZONE])


def test_a_failed_lookup_does_not_mean_that_a_foreign_ds_is_gone(tmp_path: Path) -> None:
    with fake_resolver() as parent:
        config = configured(tmp_path, "ns1: 127.0.0.9", f"parent_resolver: '{parent.endpoint}'")
        directory = KeyDirectory(tmp_path / "keys")
        for is_failing in (True, False):
            parent.failing = {"example.com."} if is_failing else set()
            keys, _ = first_keys(
                config, directory, [ZONE], 5, is_start=False, signed_elsewhere={ZONE}
            )
            assert bool(keys) is not is_failing


def test_a_key_is_generated_with_a_warning_if_peers_have_no_address(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    config = configured(tmp_path, "ns1: 127.0.0.9, ns2.example.net.: []")
    assert first_keys(config, KeyDirectory(tmp_path / "keys"), [ZONE], 5, is_start=True)[0]
    assert "keys on ns2.example.net: no address is known" in caplog.text


def test_a_profile_gets_its_key_with_its_first_domain(tmp_path: Path, other: FakeResolver) -> None:
    config, directory = configured(tmp_path), KeyDirectory(tmp_path / "keys")
    assert first_keys(config, directory, ["default"], 5, is_start=True) == ({}, {})
    with config_path(tmp_path).open("a") as file:
        file.write("domains: [{profile: default, names: [customer.test]}]\n")
    config = load(config_path(tmp_path)).config
    assert first_keys(config, directory, ["default"], 5, is_start=True)[0]
    assert other.asked["customer.test."] == 1


def test_no_key_is_made_while_the_parent_has_a_ds(tmp_path: Path) -> None:
    with fake_resolver("example.com. 60 DS 9369 13 2 " + "ab" * 32) as parent:
        config = configured(
            tmp_path, "ns1: 127.0.0.9, ns2: 192.0.2.1", f"parent_resolver: '{parent.endpoint}'"
        )
        directory = KeyDirectory(tmp_path / "keys")
        _, refusals = first_keys(config, directory, [ZONE], 5, is_start=True)
    assert "the parent of example.com has the DS of the key 9369" in str(refusals[ZONE])


def test_a_server_with_another_key_than_ours_is_reported(tmp_path: Path) -> None:
    config = configured(tmp_path)
    other = make_key(ZONE, flags=256)
    seen = {config.server.listen[0]: frozenset({KEY.dnskey})}
    assert key_mismatch_message(config, ZONE, seen, [KEY]) is None
    lacks = key_mismatch_message(config, ZONE, seen, [KEY, other]) or ""
    assert f"127.0.0.9 lacks the key {other.tag} of example.com: copy {other.file_stem}.*" in lacks
    both = {config.server.listen[0]: frozenset({KEY.dnskey, other.dnskey})}
    has = key_mismatch_message(config, ZONE, both, [KEY]) or ""
    assert f"127.0.0.9 has the key {other.tag} of example.com, which is not here" in has
    assert "with another key" in (key_mismatch_message(config, ZONE, seen, [other]) or "")
    # In a rollover, a server that did not get the updated key files still uses the old key.
    gone, leaving = (
        make_key(ZONE, Timing(1, 1, 1, **times))
        for times in ({"delete": 2, "inactive": 2, "sync_delete": 1}, {"sync_delete": 1})
    )
    both = {config.server.listen[0]: frozenset({KEY.dnskey, gone.dnskey})}
    has = key_mismatch_message(config, ZONE, both, [KEY, gone]) or ""
    assert "which is retired here: copy this server's key files to that server" in has
    lacks = key_mismatch_message(config, ZONE, seen, [KEY, leaving]) or ""
    assert f"at 127.0.0.9, the key {leaving.tag} of example.com is retired: copy" in lacks
    unsigned = (
        key_mismatch_message(config, ZONE, {config.server.listen[0]: frozenset()}, [KEY]) or ""
    )
    assert "127.0.0.9 serves example.com without signatures: sign the zone" in unsigned
    withdrawn = key_mismatch_message(config, ZONE, dict.fromkeys(seen, frozenset()), [leaving])
    assert "127.0.0.9 no longer signs example.com: copy that server's" in (withdrawn or "")


@pytest.mark.parametrize("nameservers", [FIRST, SECOND])
@pytest.mark.parametrize(
    ("peer", "parent", "gets_key"),
    [
        ("failing", "no DS", True),
        ("failing", "foreign DS", False),
        ("failing", "failing", False),
        ("failing", "not configured", False),
        ("silent", "no DS", False),
    ],
)
def test_a_peers_servfail_means_no_key_only_if_the_parent_has_no_foreign_ds(
    tmp_path, other, monkeypatch, caplog, nameservers, peer, parent, gets_key
) -> None:
    getattr(other, peer).add("example.com.")
    if peer == "silent":
        monkeypatch.setattr(firstkeys, "_SECONDS", 0.2)
    records = ["example.com. 60 DS 9369 13 2 " + "ab" * 32] if parent == "foreign DS" else []
    with fake_resolver(*records) as resolver:
        resolver.failing = {"example.com."} if parent == "failing" else set()
        setting = "" if parent == "not configured" else f"parent_resolver: '{resolver.endpoint}'"
        config, directory = configured(tmp_path, nameservers, setting), KeyDirectory(tmp_path / "k")
        keys, refusals = first_keys(
            config, directory, [ZONE], 5, is_start=False, signed_elsewhere={ZONE}
        )
    assert bool(keys) is gets_key
    assert isinstance(refusals.get(ZONE), ForeignKeyError) is not gets_key
    assert "did not answer" not in caplog.text


def test_a_later_peer_leaves_the_key_to_the_first_once_the_old_ds_is_gone(tmp_path, other) -> None:
    other.failing.add("example.com.")
    with fake_resolver() as parent:
        configured(tmp_path, "ns1.example.net.: []", f"parent_resolver: '{parent.endpoint}'")
        with config_path(tmp_path).open("a") as file:
            file.write(f"other_servers: ['{other.endpoint}', '127.0.0.9:5399']\n")
        config, directory = load(config_path(tmp_path)).config, KeyDirectory(tmp_path / "keys")
        keys, refusals = first_keys(
            config, directory, [ZONE], 5, is_start=False, signed_elsewhere={ZONE}
        )
    assert (keys, type(refusals[ZONE])) == ({}, SilentPeerError)
    assert f"because {other.endpoint.address} answers SERVFAIL" in str(refusals[ZONE])
    assert "generate" not in str(refusals[ZONE])


@pytest.mark.parametrize(
    ("role", "has_resolver", "gets_key"),
    [("secondary", True, True), ("secondary", False, False), ("peer", True, False)],
)
def test_a_secondary_without_the_zone_does_not_block_once_the_old_ds_is_gone(
    tmp_path, role, has_resolver, gets_key
) -> None:
    with fake_resolver() as parent, fake_resolver() as server:
        server.refusing.add("example.com.")
        setting = f"parent_resolver: '{parent.endpoint}'" if has_resolver else ""
        configured(tmp_path, "ns1.example.net.: []", setting)
        address, port = server.endpoint[:2]
        with config_path(tmp_path).open("a") as file:
            if role == "peer":
                file.write(f"other_servers: ['{server.endpoint}']\n")
            else:
                file.write(f"transfers: {{secondaries: [{{address: {address}, port: {port}}}]}}\n")
        config, directory = load(config_path(tmp_path)).config, KeyDirectory(tmp_path / "keys")
        keys, _ = first_keys(config, directory, [ZONE], 5, is_start=False, signed_elsewhere={ZONE})
    assert bool(keys) is gets_key


def test_a_profile_that_was_signed_elsewhere_waits_for_a_secondary_without_its_domain(
    tmp_path,
) -> None:
    with fake_resolver() as parent, fake_resolver() as secondary:
        secondary.refusing.add("new.test.")
        configured(tmp_path, "ns1.example.net.: []", f"parent_resolver: '{parent.endpoint}'")
        address, port = secondary.endpoint[:2]
        with config_path(tmp_path).open("a") as file:
            file.write("domains: [{names: [new.test]}]\n")
            file.write(f"transfers: {{secondaries: [{{address: {address}, port: {port}}}]}}\n")
        config, directory = load(config_path(tmp_path)).config, KeyDirectory(tmp_path / "keys")
        keys, refusals = first_keys(
            config, directory, ["default"], 5, is_start=False, signed_elsewhere={"default"}
        )
    assert (keys, type(refusals.get("default"))) == ({}, ForeignKeyError)
