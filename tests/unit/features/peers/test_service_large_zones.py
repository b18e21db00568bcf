"""Tests `rrdns compare` with an own zone that the regular rounds only sample."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from support.servers.answering import answering
from support.worlds.configurations import FILTERED, load_text

from rrdns.dns import chaos
from rrdns.features.peers import service, watch
from rrdns.selection.snapshot import make_snapshot

RECORDS = ", ".join(f"h{n}: {{type: TXT, value: old{n}}}" for n in range(200))
LARGE = FILTERED.replace("    hosts:", f"    records: {{{RECORDS}}}\n    hosts:")
CHANGED = LARGE.replace("old70", "new").replace("old199", "new")


def domains(count):
    return f"domains: [{{names: [{', '.join(f'c{n}.test' for n in range(count))}]}}]\n"


@pytest.fixture
def compare(tmp_path, monkeypatch):
    monkeypatch.setattr(service, "_CONFIRM_SECONDS", 0.01)
    monkeypatch.setattr(service, "_random_samples", lambda: [0.0] * service._SAMPLES)

    async def run(here, there):
        config = load_text(tmp_path, here)
        table = SimpleNamespace(snapshot=make_snapshot(config, {}))
        publisher = SimpleNamespace(config=config, table=table, index=SimpleNamespace(targets=()))
        async with answering(make_snapshot(load_text(tmp_path, there), {})) as other:
            (peer,) = await service.PeerMonitor(publisher).compare([other.endpoint])
        return peer.state, [each.name for each in peer.differences], peer.sampled

    return run


@pytest.mark.parametrize("replies", [0, 4, 100])
async def test_all_records_are_compared_despite_a_brief_silence(compare, monkeypatch, replies):
    errors = iter([*[None] * replies, "no response"])
    monkeypatch.setattr(
        watch, "silence", AsyncMock(side_effect=lambda *_, **__: next(errors, None))
    )
    assert await compare(LARGE, CHANGED) == ("differs", ["h70.example.com", "h199.example.com"], ())


async def test_a_lost_peer_ends_the_comparison(compare, monkeypatch):
    monkeypatch.setattr(watch, "silence", AsyncMock(side_effect=[None] * 4 + ["no response"] * 2))
    assert await compare(LARGE, CHANGED) == ("silent", [], ())


async def test_a_refused_zone_is_one_difference(compare):
    other = FILTERED.replace("example.com", "example.net")
    assert await compare(LARGE, other) == ("differs", ["example.com"], ("zone",))


async def test_sampling_is_reported(compare, monkeypatch):
    monkeypatch.setattr(service, "_LARGE_ZONES_SECONDS", 0.0)
    text = LARGE + domains(11)
    assert await compare(text, text) == ("same", [], ("zone",))
    monkeypatch.setattr(chaos, "confirmations", lambda *_: None)
    assert await compare(text, text) == ("same", [], ("zone", "domain"))


async def test_a_few_domains_are_all_compared(compare):
    assert await compare(FILTERED + domains(1), FILTERED + domains(1)) == ("same", [], ())
    state, names, sampled = await compare(FILTERED + domains(10), FILTERED + domains(1))
    assert (state, sorted(names), sampled) == ("differs", [f"c{n}.test" for n in range(1, 10)], ())


async def test_the_records_of_a_large_profile_are_sampled(compare, monkeypatch):
    monkeypatch.setattr(chaos, "confirmations", lambda *_: None)
    text = f"{FILTERED}    records: {{{RECORDS}}}\n{domains(1)}"
    assert await compare(text, text) == ("same", [], ("domain",))
