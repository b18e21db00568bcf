"""Tests which key problems send a page, and which are only a ticket."""

from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import replace
from pathlib import Path

import pytest
from support.servers.fake_resolver import fake_resolver
from support.stages.signing import ZONE, SigningStage
from support.waiting import until
from support.worlds.signing import make_key

from rrdns.features.dnssec import first_keys
from rrdns.features.dnssec.key_directory import KeyDirectory
from rrdns.features.dnssec.peer_key_lookup import PeerReplies
from rrdns.features.dnssec.rollover_service import Rollovers
from rrdns.features.dnssec.service import Signings
from rrdns.features.dnssec.store import SignedFile
from rrdns.features.dnssec.troubles import key_troubles
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import from_text

OLD_DS = f"60 DS 9369 13 2 {'ab' * 32}"
HOSTING = """\
profiles:
  default: {dnssec: true, nameservers: [ns1.example.com., ns2.example.com.], mx: none}
domains: [{zone_files: "*.zone"}]
"""
HOSTED = "$ORIGIN shop.test.\n@ 60 SOA ns.panel.test. root 1 7200 900 604800 60\n@ 60 NS ns.test.\n"


@pytest.fixture
async def world(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[SigningStage]:
    async def no_replies(queries, _seconds):
        return [PeerReplies({}) for _ in queries]

    monkeypatch.setattr(first_keys, "query_peer_keys", no_replies)
    monkeypatch.setattr(first_keys, "_TURN_SECONDS", 0.0)
    for name in ("_START_SECONDS", "_SECONDS"):
        monkeypatch.setattr(first_keys, name, 60.0)
    async with AsyncExitStack() as stack:
        yield SigningStage(tmp_path, stack)


def kinds(world: SigningStage, signings: Signings | None = None) -> list[str]:
    signings = signings or world.signing.current
    lines = key_troubles(signings, world.publisher.config)
    assert tuple(line.text for line in lines) == signings.troubles
    return [line.kind for line in lines]


async def test_a_lost_key_pages_only_once_it_is_no_longer_in_memory(world: SigningStage) -> None:
    await world.start()
    await until(lambda: SignedFile(world.directory).load().signed == {ZONE})
    for path in world.files():
        path.unlink()
    await world.signing.renew()
    assert kinds(world) == ["key"]
    await world.start()
    assert kinds(world) == ["signing"]


async def test_the_lost_old_key_of_a_profile_pages_and_is_given_up_for_its_hosted_zones(
    world: SigningStage,
) -> None:
    world.path.write_text(world.path.read_text() + HOSTING)
    (world.directory / "shop.test.zone").write_text(HOSTED)
    old = make_key("default")
    KeyDirectory(world.directory / "keys").write(old)
    await Rollovers(await world.start(), world.signing).roll("profile:default")
    await until(lambda: len(SignedFile(world.directory).load().replaced) == 2)
    for key in (old, replace(old, owner=from_text("shop.test."))):
        for path in world.directory.glob(f"keys/{key.file_stem}.*"):
            path.unlink()
    rollovers = Rollovers(await world.start(), world.signing)
    assert kinds(world) == ["signing", "key"]
    await rollovers.roll("profile:default", ds_seen=True)
    assert kinds(world) == []


async def test_an_unreadable_key_is_left_to_the_alert_about_state_files(
    world: SigningStage,
) -> None:
    await world.start()
    for path in world.files():
        path.write_text("damaged")
    await world.signing.renew()
    assert kinds(world) == ["key_file"]
    await world.start()
    assert kinds(world) == ["key_file"]


async def test_a_zone_without_its_ksk_pages(world: SigningStage) -> None:
    KeyDirectory(world.directory / "keys").write(make_key(ZONE, flags=256))
    await world.start()
    assert kinds(world) == ["signing"]


async def test_an_old_ds_pages_for_an_own_zone_but_not_for_a_customer(world: SigningStage) -> None:
    with fake_resolver(f"shop.test. {OLD_DS}", f"plain.test. {OLD_DS}") as parent:
        world.write(f"parent_resolver: '{parent.endpoint}'")
        text = world.path.read_text() + HOSTING
        world.path.write_text(text)
        (world.directory / "shop.test.zone").write_text(HOSTED)
        await world.start()
        assert world.signing.current.withheld == {from_text("shop.test.")}
        assert kinds(world) == ["key"]

        # This zone goes on without signatures, which its DS makes bogus.
        world.path.write_text(text.replace("plain.test: {", "plain.test: {dnssec: true, "))
        await world.reload()
        assert from_text("plain.test.") not in world.signing.current.withheld
        assert sorted(kinds(world)) == ["key", "signing"]


async def test_unsigned_answers_below_a_ds_page_although_a_peer_signs(
    world: SigningStage, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def signed_by_peer(queries, _seconds):
        peer = Endpoint("192.0.2.54", 53)
        return [PeerReplies({peer: {make_key(each.apex).dnskey}}) for each in queries]

    with fake_resolver(f"plain.test. {OLD_DS}") as parent:
        world.write(f"parent_resolver: '{parent.endpoint}'")
        await world.start()
        monkeypatch.setattr(first_keys, "query_peer_keys", signed_by_peer)
        text = world.path.read_text()
        world.path.write_text(text.replace("plain.test: {", "plain.test: {dnssec: true, "))
        await world.reload()
        assert not world.signing.current.withheld
        assert kinds(world) == ["signing"]


@pytest.mark.parametrize("holder", [ZONE, "default"])
async def test_waiting_for_the_key_of_a_peer_pages_only_with_servfail(
    world: SigningStage, holder: bytes | str
) -> None:
    await world.start()
    waiting = {"refusals": {holder: "copy the key"}, "signed_elsewhere": frozenset({holder})}
    assert kinds(world, Signings(**waiting)) == ["key"]
    assert kinds(world, Signings(**waiting, withheld=frozenset({holder}))) == ["signing"]
