"""Tests when a peer is reported as differing or not responding, and what the report says."""

import random
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest
from support.servers.answering import answering
from support.worlds.configurations import FILTERED, load_text

from rrdns.features.peers import watch as otherwatch
from rrdns.features.peers.comparison import AnswerSet, Aspect, Item, Question, address_items
from rrdns.features.peers.model import Difference, DifferenceKind, PeerState
from rrdns.features.peers.watch import OpenDifference, PeerWatch
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX
from rrdns.model.snapshot import Snapshot
from rrdns.model.targets import Override, Verdict
from rrdns.selection.snapshot import make_snapshot


def snapshot(directory: Path, text: str) -> Snapshot:
    return make_snapshot(load_text(directory, text), {})


async def test_a_difference_counts_after_its_time_and_ends(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    here = snapshot(tmp_path, FILTERED)
    patience = 1e9
    watch = PeerWatch
    async with answering(snapshot(tmp_path, FILTERED.replace("2.11", "2.12"))) as other:

        def wait(difference: OpenDifference) -> float:
            assert difference.here == address_items(["192.0.2.11"])
            return patience

        watch = PeerWatch(other.endpoint, lambda: here, wait)
        await watch.compare(())
        assert watch.state is not None
        assert (watch.state.state, watch.is_sure, watch.is_well) == (PeerState.SAME, False, False)
        patience = 0.0
        # The waiting time has ended, but `state` still says SAME: `rrdns compare` must query again.
        assert not watch.is_sure
        asked = other.asked
        await watch.recheck()
        # A recheck sends two queries: one for reachability, and one for the known difference.
        assert other.asked == asked + 2
        assert (watch.state.state, watch.is_sure) == (PeerState.DIFFERS, True)
        assert watch.state.differences == (
            Difference(DifferenceKind.HOST, "mx1.example.com", "192.0.2.11", "192.0.2.12"),
        )
        other.snapshot = here
        await watch.recheck()
        assert (watch.state.state, watch.is_well) == (PeerState.SAME, True)
        asked = other.asked
        await watch.check_liveness()
        assert (other.asked, watch.is_well) == (asked + 1, True)
    monkeypatch.setattr("rrdns.dns.client.direct._TIMEOUT_SECONDS", 0.01)
    await watch.check_liveness()
    assert not watch.is_well


class Clock:
    """A fake clock for the peer monitor."""

    def __init__(self) -> None:
        self.now = 0.0

    def monotonic(self) -> float:
        return self.now

    time = monotonic


THREE = FILTERED.replace("primary: 192.0.2.11", "primary: [192.0.2.11, 192.0.2.12, 192.0.2.13]")


async def test_each_address_has_a_time_of_its_own(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock = Clock()
    monkeypatch.setattr(otherwatch, "time", clock)
    here = snapshot(tmp_path, THREE)
    lacking = {
        address: snapshot(tmp_path, THREE.replace(f"{address}, ", "").replace(f", {address}", ""))
        for address in ("192.0.2.11", "192.0.2.12", "192.0.2.13")
    }
    async with answering(here) as other:
        watch = PeerWatch(other.endpoint, lambda: here, lambda _: 30.0)

        async def about(seconds: int, *addresses: str) -> tuple[str, ...]:
            """For `seconds`, make the peer omit each of `addresses` in rotation."""
            for _ in range(0, seconds, 10):
                for address in addresses:
                    other.snapshot = lacking[address]
                    clock.now += 10
                    await watch.recheck()
            assert watch.state is not None
            return watch.state.about

        # Flapping nodes are not reported: the peer always lacks some address, but none for long.
        assert await about(50, *lacking) == ()
        assert await about(40, "192.0.2.12") == ("192.0.2.12",)
        # A second difference is also reported, once it has lasted long enough.
        two = THREE.replace("192.0.2.11, 192.0.2.12, ", "")
        lacking["both"] = snapshot(tmp_path, two)
        assert await about(30, "both") == ("192.0.2.12",)
        assert await about(10, "both") == ("192.0.2.11", "192.0.2.12")
        # The differences and their ages survive a restart.
        again = PeerWatch(other.endpoint, lambda: here, lambda _: 30.0, watch.opened)
        await again.compare(())
        assert again.state is not None
        assert again.state.about == ("192.0.2.11", "192.0.2.12")


TTL_30, TTL_60 = Item(Aspect.TTL, "TTL 30"), Item(Aspect.TTL, "TTL 60")


@pytest.mark.parametrize(
    ("kind", "here", "there", "about"),
    [
        (DifferenceKind.HOST, {Item(Aspect.ADDRESS, "192.0.2.1"), TTL_60}, {TTL_30}, {"192.0.2.1"}),
        (DifferenceKind.HOST, {TTL_60}, {TTL_30}, {"hosts"}),
        (
            DifferenceKind.HOST,
            address_items(["2001:db8::1"]),
            {Item(Aspect.ERROR, "SERVFAIL")},
            {"hosts"},
        ),
        (
            DifferenceKind.KEY,
            {Item(Aspect.OTHER, "key 1")},
            {Item(Aspect.OTHER, "key 2")},
            {"key of a.test"},
        ),
        (DifferenceKind.ZONE, {Item(Aspect.OTHER, "TXT 1.2")}, set(), {"zones"}),
        (DifferenceKind.DOMAIN, set(), {Item(Aspect.ERROR, "REFUSED")}, {"domains"}),
    ],
)
def test_the_subject_of_a_difference(
    kind: DifferenceKind, here: set[Item], there: set[Item], about: set[str]
) -> None:
    difference = OpenDifference(
        Question(kind, from_text("a.test."), 1), AnswerSet(here), AnswerSet(there), 0.0
    )
    assert set(difference.about) == about


async def test_it_is_silent_after_two_looks(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("rrdns.dns.client.direct._TIMEOUT_SECONDS", 0.01)
    here = snapshot(tmp_path, FILTERED)
    async with answering(here) as other:
        where = other.endpoint
    watch = PeerWatch(where, lambda: here, lambda _: 0.0)
    await watch.compare(())
    assert (watch.state, watch.is_sure) == (None, False)
    await watch.recheck()
    assert watch.state is not None
    assert (watch.state.state, watch.state.trouble) == (
        PeerState.SILENT,
        "no response over UDP: Connection refused",
    )
    assert watch.is_sure


async def test_a_domain_that_another_server_lacks_is_reported_once(tmp_path: Path) -> None:
    here = snapshot(tmp_path, f"{FILTERED}domains: [{{names: [a.test]}}]\n")
    async with answering(replace(here, domains={}, zones={})) as other:
        watch = PeerWatch(other.endpoint, lambda: here, lambda _: 0.0)
        await watch.compare((0.5,))
        assert watch.state is not None
        assert [(each.name, each.there) for each in watch.state.differences] == [
            ("example.com", "REFUSED"),
            ("a.test", "REFUSED"),
        ]


TWO = FILTERED.replace("192.0.2.11}", "192.0.2.11}, server2: {primary: 192.0.2.12}")


@pytest.mark.parametrize("reason", ["a drain", "a standby tier"])
async def test_a_comparison_does_not_count_as_queries_of_resolvers(tmp_path, reason):
    drain = {("server2", None): Override(Verdict.DOWN, 0.0)} if reason == "a drain" else {}
    text = TWO if drain else TWO.replace("192.0.2.12}", "192.0.2.12, tier: 2}")
    here = make_snapshot(load_text(tmp_path, text), {}, overrides=drain)
    async with answering(here) as other:
        watch = PeerWatch(other.endpoint, lambda: here, lambda _: 0.0)
        await watch.compare(())
    assert (watch.state.state, other.outside) == (PeerState.SAME, 0)


DOMAINS = [f"shop{number}.test" for number in range(1000)]
MANY = f"{FILTERED}domains: [{{names: [{', '.join(DOMAINS)}]}}]\n"


def _saved(kind, names, rrtype=MX):
    here, there = AnswerSet({TTL_30}), AnswerSet({TTL_60})
    return [OpenDifference(Question(kind, from_text(n), rrtype), here, there, 0.0) for n in names]


async def test_a_lasting_difference_stays_bounded_and_ends(tmp_path):
    here, numbers = snapshot(tmp_path, MANY), random.Random(1)
    unlike = MANY.replace("mx: 10", "mx: 20")
    async with answering(snapshot(tmp_path, unlike)) as other:
        watch = PeerWatch(other.endpoint, lambda: here, lambda _: 0.0)
        for _ in range(6):
            await watch.compare([numbers.random() for _ in range(40)])
        assert 100 <= len(watch.opened) < 140
        assert watch.state.about == ("domains",)
        other.snapshot = here
        await watch.recheck()
        assert (watch.state.state, watch.opened) == (PeerState.SAME, ())


async def test_many_differences_of_one_kind_hide_no_other(tmp_path):
    hosts = [f"h{number}" for number in range(101)]
    listed = "".join(f"{name}: {{role: primary}}, " for name in hosts)
    text = MANY.replace("hosts: {", f"hosts: {{{listed}")
    here = snapshot(tmp_path, text)
    async with answering(snapshot(tmp_path, text.replace("2.11", "2.12"))) as other:
        known = _saved(
            DifferenceKind.HOST, (f"{name}.example.com" for name in hosts[:100]), rrtype=1
        )
        watch = PeerWatch(other.endpoint, lambda: here, lambda _: 0.0, known)
        other.snapshot = replace(other.snapshot, domains={})
        await watch.compare((0.5,))
    # Hosts are not sampled, so all of them are still compared.
    kinds = Counter(each.kind for each in watch.state.differences)
    assert kinds == {DifferenceKind.HOST: 102, DifferenceKind.DOMAIN: 1}


def test_only_some_of_very_many_saved_differences_are_loaded():
    domains, zones = (
        _saved(DifferenceKind.DOMAIN, DOMAINS),
        _saved(DifferenceKind.ZONE, ["example.com"]),
    )
    watch = PeerWatch(None, lambda: None, lambda _: 0.0, iter(domains + zones))
    assert set(watch.opened) == {*domains[:400], *zones}
