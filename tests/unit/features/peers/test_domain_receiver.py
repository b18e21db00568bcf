"""Tests which of a peer's domain changes a server applies, with real services."""

import asyncio
import time
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest
from support.stages.clocks import fast_forward
from support.stages.peers import (
    added_to,
    address_of,
    caught_up,
    edit,
    logged,
    profiles_of,
    sender_of,
)
from support.waiting import until
from support.worlds.served import content, write_zones

from rrdns.config.lists.name_validation import ListChange
from rrdns.features.peers import domain_receiver, domain_sender, listener, protocol
from rrdns.features.peers.model import PEERS
from rrdns.model.errors import NotSavedError
from rrdns.model.names import from_text
from rrdns.service.lists import api_list


@pytest.fixture
def let_an_hour_pass(monkeypatch):
    """Return a function that advances the clock by which all servers order their changes.

    They can order only changes that are further apart than a reply is delayed.
    """

    def advance():
        clock = SimpleNamespace(monotonic=lambda: time.monotonic() + 3600, time=time.time)
        for module in api_list, domain_receiver, domain_sender, listener:
            monkeypatch.setattr(module, "time", clock)

    return advance


def _part(name, parts=1):
    write = {"op": "domains", "profile": "default", "token": "t", "ticket": ["run", 0.0]}
    return {**write, "parts": parts, "names": name}


async def test_a_shared_removal_reaches_only_the_peers_that_keep_serving(start):
    stages = await start("a.test, b.test", "a.test, b.test", "a.test")
    one, two, three = (stage.service for stage in stages)
    await one.domains.add(["a.test", "b.test", "c.test"], "default")
    done = await one.domains.remove(["a.test", "b.test", "c.test"])
    assert (added_to(two), added_to(three)) == (set(), {from_text("b.test")})
    assert [peer["confirmed"] for peer in done.peers] == [True, False]
    assert done.warnings[-1].endswith("once another of its lists has b.test")
    assert [peer["confirmed"] for peer in (await one.domains.remove(["c.test"])).peers] == [
        True
    ] * 2


async def test_a_peer_keeps_a_removed_domain_whose_zone_file_it_lacks(stages, pair):
    await pair[0].domains.add(["shop.test"], "default")
    write_zones(stages[0].path.parent / "zones", ["shop.test"])
    await edit(stages[0], "  - api: true\n", "  - api: true\n  - zone_files: zones/*\n")
    (peer,) = (await pair[0].domains.remove(["shop.test"])).peers
    assert (added_to(pair[0]), added_to(pair[1])) == (set(), {from_text("shop.test")})
    assert peer["error"].endswith("once another of its lists has shop.test")


async def test_a_panel_may_send_a_shared_removal_to_every_server(start):
    pair = [stage.service for stage in await start("a.test, b.test", "a.test, b.test")]
    await pair[0].domains.add(["a.test"], "default")
    for each in pair:
        done = await each.domains.remove(["a.test", "b.test"])
        assert [name for name, _ in done.refused] == ["b.test"]
        assert done.warnings == ["a.test is still served, because configuration also lists it"]
        assert done.peers[0]["confirmed"]


async def test_a_peer_without_the_entry_confirms_a_shared_removal(start):
    one, _ = (stage.service for stage in await start("a.test", "a.test"))
    await one.domains.api.change_here(["a.test"], "default")
    (peer,) = (await one.domains.remove(["a.test"])).peers
    assert peer["confirmed"]


async def test_a_late_addition_does_not_undo_a_shared_removal(start, network, let_an_hour_pass):
    stages = await start("a.test", "a.test")
    one, two = (stage.service for stage in stages)
    await one.domains.add(["a.test"], "default")
    network.down.update(stage.port for stage in stages)
    await one.domains.add(["a.test"], "default")
    let_an_hour_pass()
    await two.domains.remove(["a.test"])
    network.down.clear()
    await caught_up(one)
    assert added_to(two) == set()


async def test_a_peer_whose_list_has_a_removed_domain_does_not_confirm(pair):
    (peer,) = (await pair[0].domains.remove(["other.test"])).peers
    assert peer["error"] == "other.test: it comes from configuration: remove it there"


async def test_resend_adds_what_leaves_or_waits_in_a_held_back_list(pair, monkeypatch):
    one, two = pair
    await one.domains.api.change_here(["other.test", "waiting.test"], "default")
    new = content(["waiting.test"])
    monkeypatch.setattr(two.domains, "held_back", lambda: {"configuration": new})
    (added,) = (await sender_of(one).resend())["added"].values()
    assert sorted(added) == ["other.test", "waiting.test"]


@pytest.mark.parametrize("first", [0, 1])
@pytest.mark.parametrize("known", [[], ["a.test"]])
async def test_the_later_of_two_crossing_changes_wins(
    stages, pair, network, caplog, let_an_hour_pass, first, known
):
    await pair[0].domains.add(known, "default")
    network.down.update(stage.port for stage in stages)
    await pair[0].domains.add(["a.test", "b.test"], "parked")
    let_an_hour_pass()
    await pair[1].domains.add(["a.test"], "default")
    for sender in first, 1 - first:
        network.down.remove(stages[1 - sender].port)
        await caught_up(pair[sender])
        assert profiles_of(pair[1])["a.test"] == "default"
    assert profiles_of(pair[0]) == profiles_of(pair[1]) == {"a.test": "default", "b.test": "parked"}
    crossed = [] if first else ["event=domains_crossed names=a.test"]
    assert logged(caplog, "domains_crossed") == crossed


async def test_a_peer_whose_clock_stood_still_gets_a_later_change(
    stages, pair, network, monkeypatch
):
    one, two = pair
    await two.domains.add(["a.test"], "parked")
    network.down.add(stages[1].port)
    await one.domains.add(["a.test"], "default")
    # An hour passes, but only for the sender.
    clock = SimpleNamespace(monotonic=lambda: time.monotonic() + 3600 * _is_catch_up())
    monkeypatch.setattr(domain_sender, "time", clock)
    network.down.clear()
    await caught_up(one)
    assert profiles_of(two) == {"a.test": "default"}


def _is_catch_up():
    return asyncio.current_task().get_name() == "missed-domains"


async def test_a_late_change_does_not_replace_that_of_a_third_server(
    start, network, let_an_hour_pass
):
    cut_off, two, three = await start("one.test", "two.test", "three.test")
    network.down.update((cut_off.port, two.port, three.port))
    await cut_off.service.domains.add(["a.test", "b.test"], "parked")
    let_an_hour_pass()
    network.down.remove(two.port)
    async with sender_of(cut_off.service)._sending:
        await three.service.domains.add(["a.test"], "default")
        await three.service.domains.remove(["b.test"])
    network.down.remove(three.port)
    await caught_up(cut_off.service)
    assert profiles_of(two.service) == profiles_of(three.service) == {"a.test": "default"}


async def test_a_change_during_a_catch_up_stays(stages, pair, network, monkeypatch):
    one, two = pair
    network.down.add(stages[1].port)
    await one.domains.add(["a.test", "b.test", "c.test"], "parked")
    send_to = domain_sender._send_to

    async def overtaken(peer, requests):
        monkeypatch.setattr(domain_sender, "_send_to", send_to)
        await two.domains.add(["a.test"], "default")
        await two.domains.remove(["b.test"])
        await send_to(peer, requests)

    monkeypatch.setattr(domain_sender, "_send_to", overtaken)
    network.down.clear()
    await caught_up(one)
    assert profiles_of(one) == profiles_of(two) == {"a.test": "default", "c.test": "parked"}


async def test_the_reply_names_a_change_that_the_peer_has_skipped(stages, pair, monkeypatch):
    one, two = pair
    send_to = domain_sender._send_to

    async def overtaken(peer, requests):
        await two.domains.api.change_here(["a.test"], "default")
        await send_to(peer, requests)

    monkeypatch.setattr(domain_sender, "_send_to", overtaken)
    (warning,) = (await one.domains.add(["a.test"], "parked")).warnings
    assert warning == f"{address_of(stages[1])}: a.test: skipped, because there is a later change"


@pytest.mark.parametrize(("sent", "wanted"), [(1.0, "default"), (3.0, "parked")])
async def test_the_changes_of_one_peer_count_in_the_order_of_sending(pair, sent, wanted):
    receive = domain_receiver.DomainReceiver(pair[0].domains).receive
    await receive({**_part("a.test"), "by": "one", "ticket": ["run", 2.0]})
    late = {**_part("a.test@0.5"), "by": "one", "ticket": ["run", sent], "profile": "parked"}
    await receive(late)
    assert profiles_of(pair[0]) == {"a.test": wanted}


async def test_a_change_that_was_not_saved_stops_no_late_one(stages, pair, network, monkeypatch):
    one, two = pair
    network.down.add(stages[1].port)
    await one.domains.add(["a.test"], "default")
    with monkeypatch.context() as patch:
        full = Mock(side_effect=NotSavedError("the disk is full"))
        patch.setattr(two.domain_lists.kept_lists, "keep_changes", full)
        with pytest.raises(NotSavedError):
            await two.domains.add(["a.test"], "parked")
    network.down.clear()
    await caught_up(one)
    assert profiles_of(two) == {"a.test": "default"}


async def test_a_panel_may_send_each_change_to_every_server(pair):
    added = [await each.domains.add(["a.test"], None) for each in pair]
    removed = [await each.domains.remove(["a.test"]) for each in pair]
    for first, second in added, removed:
        assert [(len(each.changed), each.same) for each in (first, second)] == [(1, 0), (0, 1)]
        assert [*first.warnings, *second.warnings, *first.refused, *second.refused] == []


async def test_resend_skips_a_domain_that_is_a_hosted_zone_on_the_peer(stages, pair):
    await pair[0].domains.api.change_here(["shop.test", "a.test"], "default")
    write_zones(stages[1].path.parent / "zones", ["shop.test"])
    await edit(stages[1], "  - api: true\n", "  - api: true\n  - zone_files: zones/*\n")
    done = await sender_of(pair[0]).resend()
    assert (done["ok"], [*done["added"].values()]) == (True, [["a.test"]])


async def test_a_change_needs_a_ticket(pair):
    one, two = pair
    settings = PEERS.of(one.publisher.config)
    client = protocol.PeerClient(settings.servers[0], settings.secret)
    with pytest.raises(protocol.PeerError, match="replay"):
        await client.call(_part("a.test"))
    assert profiles_of(two) == {}
    # The refusal has brought a ticket.
    await client.call(_part("a.test"))
    assert profiles_of(two) == {"a.test": "default"}


async def test_the_parts_of_an_unfinished_change_expire():
    receiver = domain_receiver.DomainReceiver(AsyncMock())
    await receiver.receive(_part("a.test", parts=2))
    await fast_forward(domain_receiver._PARTS_SECONDS + 1)
    assert receiver._parts == {}


async def test_a_cancelled_request_does_not_cancel_its_write():
    disk = asyncio.Future()

    async def change_here(*_):
        return await disk

    domains = AsyncMock()
    domains.api.change_here.side_effect = change_here
    request = asyncio.create_task(domain_receiver.DomainReceiver(domains).receive(_part("a.test")))
    await until(lambda: domains.api.change_here.await_count, "the write")
    request.cancel()
    await until(request.done, "the end of the request")
    assert not disk.cancelled()
    disk.set_result(ListChange({}, 0, []))
