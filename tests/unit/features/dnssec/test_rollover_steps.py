"""Tests key changes with a silent or restored peer, a DS that returns, and restarts."""

from contextlib import AsyncExitStack, ExitStack
from types import SimpleNamespace

import dns.rrset
import pytest
from support.servers.fake_resolver import fake_resolver
from support.stages.signing import ZONE, SigningStage
from support.waiting import until
from support.worlds.signing import make_key

from rrdns.features.dnssec import (
    cli_key_check,
    first_keys,
    parent_watch,
    peer_key_lookup,
    rollover_peers,
    rollover_service,
    rollover_steps,
    service,
)
from rrdns.features.dnssec.key_directory import KeyDirectory, KeyFileError
from rrdns.features.dnssec.keys import Timing
from rrdns.features.dnssec.rollover import UnsafeError, begin_roll, with_times
from rrdns.features.dnssec.rollover_service import Rollovers
from rrdns.features.dnssec.store import SignedFile
from rrdns.model.names import from_text
from rrdns.model.rrtypes import CDS, DNSKEY, DS
from rrdns.store.guard import guard

NAME, PROFILE, HOUR, DAY = "example.com", "profile:default", 3600, 86400
CUSTOMERS = """\
profiles:
  default: {dnssec: true, nameservers: [ns1.example.com.], mx: ["10 mx1.example.com."]}
domains: [{profile: default, names: [a.test, b.test], zone_files: "*.zone"}]
"""


class Stage(SigningStage):
    """A server that can be restarted, with a fake peer and a fake resolver."""

    def configure(self, more="", *, has_peer=False, has_resolver=False):
        self.write(f"parent_resolver: '{self.resolver.endpoint}'" if has_resolver else "")
        peers = f"other_servers: ['{self.peer.endpoint}']\n" if has_peer else ""
        self.path.write_text(self.path.read_text() + more + peers)

    async def restart(self, after=0, *, polls=True):
        await self.stack.aclose()
        self.now += after
        self.rolling = Rollovers(await self.start(), self.signing)
        if polls:
            await self.rolling.start(self.stack)

    def report(self, name=NAME):
        return self.rolling.describe_one(name)

    def ds(self, name=NAME):
        return self.report(name)["records"]["sha256"]

    def cds_tags(self):
        signer = self.publisher.table.snapshot.signed[ZONE].signer
        return [int.from_bytes(rdata[:2], "big") for rdata in signer.keys(ZONE)[CDS].rdatas]

    def give_peer(self, keys):
        texts = [key.public_text().partition("IN DNSKEY ")[2] for key in keys]
        self.peer._records = [dns.rrset.from_text("example.com.", 60, "IN", "DNSKEY", *texts)]

    def publish(self, ds_by_name):
        self.resolver._records = [
            dns.rrset.from_text(f"{name}.", 3, "IN", "DS", *ds) for name, ds in ds_by_name.items()
        ]

    async def reaches(self, state, name=NAME):
        await until(lambda: self.report(name)["state"] == state)

    async def says(self, text, name=NAME):
        await until(lambda: text in self.report(name)["next"]["text"])


@pytest.fixture
async def world(tmp_path, monkeypatch):
    with ExitStack() as fakes:
        async with AsyncExitStack() as stack:
            stage = Stage(tmp_path, stack)
            stage.peer = fakes.enter_context(fake_resolver())
            stage.resolver = fakes.enter_context(fake_resolver())
            clock = SimpleNamespace(time=lambda: stage.now, monotonic=lambda: stage.now)
            for module in (parent_watch, rollover_peers, rollover_service, rollover_steps, service):
                monkeypatch.setattr(module, "time", clock)
            for module in (first_keys, cli_key_check):
                monkeypatch.setattr(module, "time", clock)
            for module in (parent_watch, rollover_peers):
                monkeypatch.setattr(module, "_FAST_POLL_SECONDS", 0.02)
            for module, name, value in (
                (rollover_peers, "_POLL_SECONDS", 0),
                (service, "_CLOCK_SECONDS", 0.1),
                (parent_watch, "_PAUSE_SECONDS_PER_DOMAIN", 0),
                (parent_watch, "_QUESTIONS_PER_SECOND", 1000),
            ):
                monkeypatch.setattr(module, name, value)
            yield stage


async def roll_without_peer(world):
    """Start a rollover while the peer gives no answer, and return after the planned switch."""
    await world.restart()
    await world.restart(after=DAY)
    world.configure(has_peer=True)
    world.peer.failing.add("example.com.")
    await world.restart()
    (old,) = world.signing.current.keys[ZONE]
    await world.rolling.roll(NAME)
    await world.restart(after=3 * HOUR)
    await world.says("127.0.0.1 does not answer for example.com")
    assert (world.report()["state"], world.cds_tags()) == ("new key", [old.tag])
    return old


async def test_the_new_ds_waits_for_a_silent_peer_also_after_a_restart(world):
    old = await roll_without_peer(world)
    assert "--key-seen" in world.report()["trouble"]
    assert world.ds()[0].startswith(f"{old.tag} ")
    with pytest.raises(UnsafeError, match="does not answer"):
        await world.rolling.roll(NAME, ds_seen=True)
    world.give_peer(world.signing.current.keys[ZONE])
    world.peer.failing.clear()
    await world.reaches("new DS")
    # A confirmed step stays confirmed.
    world.peer.failing.add("example.com.")
    await world.restart()
    assert world.report()["state"] == "new DS"
    assert old.tag not in world.cds_tags()


@pytest.mark.parametrize("is_removed", [True, False])
async def test_a_peer_that_is_gone_for_good_is_removed_or_vouched_for(world, is_removed):
    await roll_without_peer(world)
    if is_removed:
        world.configure()
        await world.reload()
    else:
        await world.rolling.confirm_key(NAME)
    assert (world.report()["state"], world.report()["trouble"]) == ("new DS", None)
    assert (await world.rolling.roll(NAME, ds_seen=True))["state"] == "old key"


async def test_vouching_for_a_profile_covers_its_hosted_zones(world):
    soa = "@ 60 SOA ns.a.test. a.a.test. 1 1 1 1 1\n@ 60 NS ns.a.test.\n"
    (world.directory / "hosted.test.zone").write_text(soa)
    world.peer.refusing |= {"a.test.", "b.test.", "hosted.test."}
    world.configure(CUSTOMERS, has_peer=True)
    await world.restart()
    await world.rolling.roll(PROFILE)
    await world.restart(after=3 * HOUR)
    await world.says("does not answer for profile:default", PROFILE)
    assert world.report("hosted.test")["state"] == "new key"
    assert (await world.rolling.confirm_key(PROFILE))["state"] == "new DS"
    assert world.report("hosted.test")["state"] == "new DS"


async def test_a_peer_from_an_old_backup_takes_the_rollover_back(world, caplog):
    old = await roll_without_peer(world)
    await world.rolling.confirm_key(NAME)
    await world.rolling.roll(NAME, ds_seen=True)
    world.give_peer([old])
    world.peer.failing.clear()
    await world.reaches("new key")
    assert world.cds_tags() == [old.tag]
    assert 'event=key_step_undone zone=example.com: back from "old key"' in caplog.text
    with pytest.raises(UnsafeError, match="lacks the key"):
        await world.rolling.roll(NAME, ds_seen=True)


async def test_read_only_key_files_still_hold_the_step(world, monkeypatch, caplog):
    old, writes = await roll_without_peer(world), []

    def refuse(*_):
        writes.append(None)
        raise KeyFileError("Read-only file system")

    monkeypatch.setattr(KeyDirectory, "write", refuse)
    world.give_peer([old])
    world.peer.failing.clear()
    await world.says("lacks the key")
    assert world.cds_tags() == [old.tag]
    await until(lambda: len(writes) > 2)
    assert caplog.text.count("event=signing_failed zone=example.com: Read-only file system") == 1


async def schedule_removal(world, *, is_roll):
    """Take a rollover or withdrawal to its last wait; return the old and the new DS records."""
    world.configure(has_resolver=True)
    await world.restart()
    old = {NAME: world.ds()}
    world.publish(old)
    await (world.rolling.roll if is_roll else world.rolling.withdraw)(NAME)
    await world.restart(after=3 * HOUR)
    new = {NAME: world.ds()} if is_roll else {}
    await until(lambda: world.report()["parent"]["state"] == "match")
    world.publish(new)
    await world.reaches("old key" if is_roll else "leaving")
    # The resolver returns no RRSIG, so the TTL of 3 s says nothing.
    assert world.report()["next"]["at"] == int(world.now) + DAY + HOUR + 2
    return old, new


@pytest.mark.parametrize("is_roll", [True, False])
async def test_the_old_ds_returns_while_the_server_is_off(world, is_roll):
    old, new = await schedule_removal(world, is_roll=is_roll)
    await world.stack.aclose()
    world.publish(old)
    await world.restart(after=7 * DAY, polls=False)
    assert all(key["active"] for key in world.report()["keys"])
    assert "once a lookup confirms" in world.report()["next"]["text"]
    await world.rolling.start(world.stack)
    await world.reaches("new DS" if is_roll else "withdrawing")
    world.publish(new)
    await world.reaches("old key" if is_roll else "leaving")
    await world.restart(after=2 * DAY)
    await until(lambda: not world.signing.current.changing)
    assert [each["state"] for each in world.rolling.describe()] == (["signed"] if is_roll else [])


async def test_a_failing_resolver_keeps_the_old_key_until_the_operator_confirms(world):
    await schedule_removal(world, is_roll=True)
    world.resolver.failing.add("example.com.")
    await world.says("rrdns dnssec roll example.com --ds-seen")
    world.now += 61
    await world.reaches("new DS")
    assert (await world.rolling.roll(NAME, ds_seen=True))["trouble"] is None
    await world.restart(after=2 * DAY)
    assert world.report()["state"] == "signed"


@pytest.mark.parametrize("late", ["b.test", "hosted.test"])
async def test_a_profile_keeps_its_old_key_for_one_customer(world, late):
    soa = "@ 60 SOA ns.a.test. a.a.test. 1 1 1 1 1\n@ 60 NS ns.a.test.\n"
    (world.directory / "hosted.test.zone").write_text(soa)
    world.configure(CUSTOMERS, has_resolver=True)
    await world.restart()
    names = ("a.test", "b.test", "hosted.test")
    old = {late: world.ds(late)}
    world.publish({name: world.ds(name) for name in names})
    await world.rolling.roll(PROFILE)
    await world.restart(after=3 * HOUR, polls=False)
    new = {name: world.ds(name) for name in names}
    world.publish(new | old)
    with pytest.raises(UnsafeError, match=f"still has the old DS of {late}:"):
        await world.rolling.roll(PROFILE, ds_seen=True)
    assert late in world.report(PROFILE)["next"]["text"]
    world.publish(new)
    assert (await world.rolling.roll(PROFILE, ds_seen=True))["state"] == "old key"
    world.publish(new | old)
    await world.restart(after=2 * DAY)
    await world.reaches("new DS", PROFILE)
    await world.reaches("new DS", late)
    world.publish(new)
    await world.rolling.roll(PROFILE, ds_seen=True)
    await world.restart(after=2 * DAY)
    await until(lambda: not world.signing.current.changing)
    assert [world.report(name)["state"] for name in names] == ["signed"] * 3


async def test_a_withdrawal_waits_for_the_ds_in_the_peers_copy_of_the_parent(world):
    child = "sub.example.com"
    more = f"  {child}: {{dnssec: true, nameservers: {{ns1.example.com.: []}}}}\n"
    world.configure(more)
    await world.restart()
    world.peer._records = [dns.rrset.from_text(f"{child}.", 60, "IN", "DS", *world.ds(child))]
    world.configure(more, has_peer=True)
    await world.restart()
    await world.rolling.withdraw(child)
    await world.says("127.0.0.1 still serves the old DS of sub.example.com", child)
    assert world.signing.current.keys[from_text(child)][0].timing.delete is None
    world.peer.clear()
    await world.reaches("leaving", child)


async def test_a_server_that_waits_for_a_key_generates_none_while_the_peer_is_down(world):
    world.configure(has_peer=True)
    world.give_peer([make_key(ZONE)])
    await world.restart()
    world.peer.failing.add("example.com.")
    await world.signing.renew()
    await world.restart()
    assert not world.signing.current.keys
    assert "127.0.0.1 gives no answer for it now" in " ".join(world.signing.current.troubles)


async def test_a_profile_with_only_hosted_zones_waits_for_the_peer(world):
    soa = "@ 60 SOA ns.a.test. a.a.test. 1 1 1 1 1\n@ 60 NS ns.a.test.\n"
    (world.directory / "hosted.test.zone").write_text(soa)
    world.peer.failing.add("hosted.test.")
    world.configure(CUSTOMERS.replace(" names: [a.test, b.test],", ""), has_peer=True)
    await world.restart()
    old = world.ds("hosted.test")
    await world.rolling.roll(PROFILE)
    await world.restart(after=3 * HOUR)
    await world.says("does not answer for profile:default", PROFILE)
    assert world.ds("hosted.test") == old


async def test_a_late_reload_of_copied_keys_does_not_ask_for_the_new_ds(world):
    await world.restart()
    await world.restart(after=DAY)
    (old,), now = world.signing.current.keys[ZONE], int(world.now)
    timing, changed = begin_roll([old], HOUR, now)
    world.now += 3 * HOUR
    for key in (*changed, KeyDirectory.make(ZONE, old.algorithm, timing, [old.tag])):
        KeyDirectory(world.directory / "keys").write(key)
    await world.reload()
    assert (world.report()["state"], world.cds_tags()) == ("new key", [old.tag])
    await world.restart()
    assert world.cds_tags() == [old.tag]
    await world.restart(after=3 * HOUR)
    assert world.report()["state"] == "new DS"


async def test_a_single_server_behind_nat_does_not_wait_for_itself(world, monkeypatch):
    async def no_reply(*_):
        return None

    monkeypatch.setattr(peer_key_lookup, "exchange", no_reply)
    text = world.path.read_text().replace("198.51.100.53, ns2: 203.0.113.53", "127.0.0.9")
    text = text.replace(", ns2.example.com.: []", "")
    world.path.write_text(text.replace("server: {", "server: {listen: '127.0.0.8:53', "))
    await world.restart()
    await world.restart(after=DAY)
    await until(lambda: not world.signing.current.changing)
    assert (len(world.cds_tags()), world.report()["trouble"]) == (1, None)


@pytest.mark.parametrize(("ttl", "days"), [(DAY, 1), (365 * DAY, 7)])
async def test_a_profile_waits_for_the_ttl_of_its_hosted_zones(world, ttl, days):
    soa = f"@ {ttl} SOA ns.a.test. a.a.test. 1 1 1 1 1\n@ 60 NS ns.a.test.\n"
    (world.directory / "hosted.test.zone").write_text(soa)
    world.configure(CUSTOMERS)
    await world.restart()
    await world.rolling.roll(PROFILE)
    for after, state in ((days * DAY - HOUR, "new key"), (3 * HOUR, "new DS")):
        await world.restart(after=after)
        assert [world.report(name)["state"] for name in (PROFILE, "hosted.test")] == [state] * 2


async def finish_rollover(world, name=NAME):
    """Roll a key to the end, and return the files of the new key."""
    await world.restart(polls=False)
    await world.restart(after=DAY, polls=False)
    before = world.files()
    await world.rolling.roll(name)
    await world.restart(after=DAY, polls=False)
    await world.rolling.roll(name, ds_seen=True)
    await world.restart(after=2 * DAY, polls=False)
    assert world.report(name)["state"] == "signed"
    return sorted({*world.files()} - {*before})


def key_warnings(world):
    problems = cli_key_check.about_keys(str(world.path), world.publisher.config)
    return " ".join(each.message for each in problems)


@pytest.mark.parametrize(
    ("name", "holder"), [(NAME, ZONE), (PROFILE, "default")], ids=["zone", "profile"]
)
async def test_a_key_that_is_lost_after_a_rollover_is_missing(world, name, holder):
    world.configure(CUSTOMERS.replace(', zone_files: "*.zone"', ""))
    lost = {file: file.read_bytes() for file in await finish_rollover(world, name)}
    for file in lost:
        file.unlink()
    missing = f"the key of {name} is missing"
    await world.signing.renew()
    assert holder in world.publisher.table.snapshot.signed
    assert missing in " ".join(world.signing.current.troubles)
    # The second restart shows that a server without the key still remembers it.
    for _ in range(2):
        await world.restart(polls=False)
        assert world.publisher.table.snapshot.withheld == {holder}
        assert missing in " ".join(world.signing.current.troubles)
        assert missing in key_warnings(world)
    for file, content in lost.items():
        file.write_bytes(content)
    await world.signing.renew()
    assert holder in world.publisher.table.snapshot.signed


@pytest.mark.parametrize("is_new_tag_higher", [True, False])
async def test_the_new_key_is_known_although_both_began_in_one_second(world, is_new_tag_higher):
    keys = (make_key(ZONE, Timing(created=n, publish=1, activate=1)) for n in (1, 2))
    old, new = sorted(keys, key=lambda key: key.tag, reverse=not is_new_tag_higher)
    for key in (with_times(old, sync_delete=2, inactive=3, delete=3), new):
        KeyDirectory(world.directory / "keys").write(key)
    await world.restart(polls=False)
    await world.stack.aclose()
    assert SignedFile(world.directory).load().newest == {ZONE: new.tag}


async def test_the_newest_key_is_remembered_when_the_file_is_replaced(world):
    new, _ = await finish_rollover(world)
    file = SignedFile(world.directory)
    await until(lambda: file.load().newest, "the saved tag")
    for each in (new, new.with_suffix(".private")):
        each.unlink()
    file.path.write_text('{"format": 1, "signed": []}')
    await guard(file.path).reread()
    assert "is missing" in " ".join(world.signing.current.troubles)


@pytest.mark.parametrize("is_cancelled", [True, False])
async def test_a_withdrawal_after_a_rollover_ends(world, is_cancelled):
    await world.restart(polls=False)
    backup = {file: file.read_bytes() for file in world.files()}
    new_files = await finish_rollover(world)
    if is_cancelled:
        for file in new_files:
            file.unlink()
        for file, content in backup.items():
            file.write_bytes(content)
        await world.restart(polls=False)
    await world.rolling.withdraw(NAME)
    await world.rolling.withdraw(NAME, ds_gone=True)
    for _ in range(2):
        await world.restart(after=2 * DAY, polls=False)
        assert (world.signing.current.ended, world.signing.current.troubles) == ((ZONE,), ())
        assert key_warnings(world) == ""
    assert SignedFile(world.directory).load().newest == {}


async def test_the_status_says_when_its_ds_result_is_old(world):
    await world.restart()
    world.publish({NAME: world.ds()})
    world.configure(has_resolver=True)
    await world.restart()
    await until(lambda: world.report()["parent"]["state"] == "match")
    assert "why" not in world.report()["parent"]
    world.resolver.failing.add("example.com.")
    world.now += 2 * HOUR
    world.rolling.looking.wake.set()
    await until(lambda: "why" in world.report()["parent"])
    assert world.report()["parent"]["why"].startswith("that was 2h ago, and now ")
    world.resolver.failing.clear()
    world.rolling.looking.wake.set()
    await until(lambda: "why" not in world.report()["parent"])


async def test_only_the_queries_for_a_first_key_count_as_real_ones(world):
    child = "sub.example.com"
    more = f"  {child}: {{dnssec: true, nameservers: {{ns1.example.com.: []}}}}\n"
    world.configure(more, has_peer=True)
    await world.restart(polls=False)
    assert set(world.peer.kinds) == {(DNSKEY, False)}
    await world.rolling.withdraw(child)
    for rrtype, ask in (
        (DNSKEY, lambda: world.rolling.other_keys(NAME)),
        (DNSKEY, lambda: world.rolling._steps.peers.poll([ZONE])),
        (DS, lambda: world.rolling.looking.recheck(from_text(child))),
    ):
        world.peer.kinds.clear()
        await ask()
        assert world.peer.kinds[0] == (rrtype, True)
