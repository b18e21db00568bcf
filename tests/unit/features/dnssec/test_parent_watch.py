"""Tests polling the parent's DS records, with a real publisher and a fake resolver."""

from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from pathlib import Path

import pytest
from support.servers.fake_resolver import fake_resolver
from support.stages.signing import ZONE, SigningStage
from support.waiting import until
from support.worlds.signing import USED

from rrdns.features.dnssec import parent_watch as module
from rrdns.features.dnssec.key_directory import KeyDirectory
from rrdns.features.dnssec.parent_watch import Parents
from rrdns.features.dnssec.rollover import PROPAGATION_SECONDS, UNKNOWN_TTL_SECONDS, Parent
from rrdns.model.names import Name, from_text

DS = "1 13 2 " + "ab" * 32
SIGNATURE = "example.com. 7 RRSIG DS 13 2 77 20300101000000 20200101000000 1 com. AAAA"
PROFILE = """\
profiles:
  default: {dnssec: true, nameservers: [ns1.example.com.], mx: ["10 mx1.example.com."]}
domains: [{profile: default, zone_files: "*.zone"}]
"""
OWNERS = "@ 60 SOA ns.a.test. a.a.test. 1 1 1 1 1\n@ 60 NS ns.a.test.\n"


class Recorder:
    """A follower that records the lookups of zones."""

    def __init__(self) -> None:
        self.seen: list[tuple[Name, int, int]] = []

    async def follow_lookup(self, apex: Name, parent: Parent, ttl_seconds: int) -> None:
        self.seen.append((apex, len(parent.rdatas), ttl_seconds))

    async def follow_failed_lookup(self, apex: Name, silent_seconds: float) -> None: ...

    async def follow_domains(self, profile: str, *, has_old_ds: bool) -> None: ...


@pytest.fixture
async def world(tmp_path: Path) -> AsyncIterator[SigningStage]:
    async with AsyncExitStack() as stack:
        yield SigningStage(tmp_path, stack)


async def test_it_reports_the_parents_ds_and_its_ttl(
    world: SigningStage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "_POLL_SECONDS", 0.01)
    follow = Recorder()
    seen = follow.seen
    with fake_resolver(f"example.com. 7 DS {DS}", SIGNATURE) as resolver:
        world.write(f"parent_resolver: '{resolver.endpoint}'")
        # Create the key here, because rrdns generates no first key while the parent has a DS.
        KeyDirectory(world.directory / "keys").generate(ZONE, 13, USED)
        looking = Parents(await world.start(), world.signing, follow)
        assert looking.old_ds_seconds(ZONE) == UNKNOWN_TTL_SECONDS + PROPAGATION_SECONDS
        await looking.start(world.stack)
        await until(lambda: (ZONE, 1, 77 + PROPAGATION_SECONDS) in seen)
        # After the DS records are removed, caches may still hold them for their old TTL.
        resolver.missing.add("example.com.")
        resolver.clear()
        await until(lambda: (ZONE, 0, 77 + PROPAGATION_SECONDS) in seen)
        # A failed lookup does not mean that the DS records were removed.
        resolver.failing.add("example.com.")
        assert await looking.recheck(ZONE) is None
        assert looking.parents[ZONE].ttl_seconds == 77
        await until(lambda: "answers SERVFAIL" in looking.unknown.get(ZONE, ""))


async def test_hosted_zones_count_for_their_profile(world: SigningStage) -> None:
    follow = Recorder()
    with fake_resolver(f"a.test. 77 DS {DS}") as resolver:
        world.write(f"parent_resolver: '{resolver.endpoint}'")
        (world.directory / "a.test.zone").write_text(OWNERS)
        KeyDirectory(world.directory / "keys").generate(from_text("a.test."), 13, USED)
        with world.path.open("a") as file:
            file.write(PROFILE)
        looking = Parents(await world.start(), world.signing, follow)
        assert not looking.counted("default")
        await looking.start(world.stack)
        await until(lambda: looking.counted("default") == {"foreign": 1})
