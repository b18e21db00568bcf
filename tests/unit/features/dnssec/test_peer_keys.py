"""Tests that a peer with different keys is reported in the log and in the zone's next step."""

from contextlib import AsyncExitStack
from pathlib import Path

import pytest
from support.servers.fake_resolver import fake_resolver
from support.stages.signing import ZONE, SigningStage
from support.waiting import until
from support.worlds.signing import make_key

from rrdns.features.dnssec import peer_keys as otherkeys
from rrdns.features.dnssec.rollover_service import Rollovers


@pytest.mark.parametrize("is_new", [True, False])
async def test_a_server_that_comes_back_with_another_key_is_reported(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
    *,
    is_new: bool,
) -> None:
    monkeypatch.setattr(otherkeys, "_POLL_SECONDS", 0.01)
    # Old keys are compared too, because the peer may have been restored from a backup.
    monkeypatch.setattr(otherkeys, "_OFTEN_SECONDS", 86400 if is_new else -86400)
    key = make_key(ZONE)
    record = key.public_text().splitlines()[-1].replace("IN", "60", 1)
    async with AsyncExitStack() as stack:
        stage = SigningStage(tmp_path, stack)
        rollovers = Rollovers(await stage.start(), stage.signing)
        await rollovers.start(stack)
        with fake_resolver(record) as other:
            with stage.path.open("a") as file:
                file.write(f"other_servers: ['{other.endpoint}']\n")
            await stage.reload()
            said = f"127.0.0.1 signs example.com with another key ({key.tag})"
            await until(lambda: said in rollovers.describe()[0]["next"]["text"])
            assert [each[: len(said)] for each in await rollovers.other_keys(None)] == [said]
            assert [each[: len(said)] for each in await rollovers.other_keys("example.com")] == [
                said
            ]
            assert f"event=other_key {said}" in caplog.text
            assert rollovers.describe()[0]["trouble"].startswith(said)
            other.clear()
            await until(lambda: said not in rollovers.describe()[0]["next"]["text"])


async def test_peers_without_an_address_are_reported(tmp_path: Path) -> None:
    async with AsyncExitStack() as stack:
        stage = SigningStage(tmp_path, stack)
        text = stage.path.read_text()
        outside = "ns1.example.net.: [], ns2.example.net.: []"
        stage.path.write_text(text.replace("ns1: 198.51.100.53, ns2: 203.0.113.53", outside))
        rollovers = Rollovers(await stage.start(), stage.signing)
        (said,) = await rollovers.other_keys("example.com")
        assert "all name servers of example.com need the same key" in said
