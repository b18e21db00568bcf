"""Tests that added and removed domains reach the peers, with real services."""

import asyncio
import re
import time
from unittest.mock import AsyncMock, Mock

import pytest
from support.stages.clocks import fast_forward
from support.stages.peers import (
    PARKED,
    SECRET,
    added_to,
    address_of,
    caught_up,
    edit,
    logged,
    profiles_of,
    sender_of,
)
from support.waiting import until
from support.worlds.served import content, names

from rrdns.features.peers import COMPONENT, domain_receiver, domain_sender, protocol
from rrdns.model.errors import NotSavedError, RefusedError
from rrdns.model.names import from_text
from rrdns.service.lists import domain_log
from rrdns.service.lists.api_list import Stamp


async def test_many_names_reach_the_peer(pair, monkeypatch):
    one, two = pair
    monkeypatch.setattr(domain_sender, "_PARTS_PER_WRITE", 10)
    many = [*names(3000), *(f"{n}.{'a' * 60}.{'b' * 60}.{'c' * 60}.test" for n in range(50))]
    (peer,) = (await one.domains.add([*many, "no name"], None)).peers
    assert (peer["confirmed"], len(added_to(two)), added_to(two)) == (True, 3050, added_to(one))
    await two.domains.remove(many)
    assert added_to(one) == set()


async def test_simultaneous_changes_keep_their_order_and_do_not_deadlock(pair):
    one, two = pair
    await asyncio.gather(*(each.domains.add(["a.test", "b.test"], None) for each in pair))
    add, remove = one.domains.add, one.domains.remove
    await asyncio.gather(
        remove(["a.test"]), add(["a.test"], None), add(["b.test"], None), remove(["b.test"])
    )
    assert added_to(one) == added_to(two) == {from_text("a.test")}


async def test_a_peer_that_missed_a_shared_removal_must_run_it_itself(stages, pair, network):
    await pair[0].domains.add(["customer.test"], None)
    network.down.add(stages[1].port)
    (peer,) = (await pair[0].domains.remove(["customer.test"])).peers
    assert peer["error"].startswith("no reply over TCP; run the removal on that server")


async def test_a_lacking_profile_does_not_fail_a_shared_removal_beside_it(start):
    stages = await start("a.test", "a.test")
    one, two = (stage.service for stage in stages)
    await one.domains.add(["a.test"], "default")
    await edit(stages[1], PARKED, "")
    async with sender_of(one)._sending:
        both = asyncio.gather(one.domains.remove(["a.test"]), one.domains.add(["b.test"], "parked"))
        await until(lambda: len(sender_of(one)._next.changes) == 2, "one batch")
    assert "run the removal" not in (await both)[0].peers[0]["error"]
    assert added_to(two) == set()


async def test_an_addition_replaces_a_shared_removal_that_is_still_waiting(pair):
    one, two = pair
    await one.domains.api.change_here(["customer.test"], "default")
    await two.domains.api.change_here(["customer.test"], "parked")
    await asyncio.gather(
        one.domains.add(["a.test"], None),
        one.domains.remove(["customer.test"]),
        one.domains.add(["customer.test"], None),
    )
    assert profiles_of(two) == profiles_of(one)


async def test_resend_names_what_it_adds_and_changes_nothing_else(pair):
    one, two = pair
    await one.domains.api.change_here(["first.test", "both.test", "other.test"], "parked")
    await two.domains.api.change_here(["second.test", "both.test"], "default")
    done = await sender_of(one).resend()
    assert (done["ok"], [*done["added"].values()]) == (True, [["first.test"]])
    assert "that domain is back on the peers" in done["warnings"][-1]
    wanted = {"first.test": "parked", "second.test": "default", "both.test": "default"}
    assert profiles_of(two) == wanted


async def test_a_peer_that_timed_out_gets_the_additions_that_remain(pair, monkeypatch):
    one, two = pair
    await one.domains.add(["removed.test"], None)
    async with two.domain_lists.changing:
        with monkeypatch.context() as patch:
            patch.setattr(protocol, "_CHANGE_SECONDS", 0.05)
            assert not (await one.domains.add(["a.test"], None)).peers[0]["confirmed"]
        assert not (await one.domains.add(["b.test", "brief.test"], None)).peers[0]["confirmed"]
        await one.domains.remove(["brief.test", "removed.test"])
    await until(lambda: not sender_of(one).tasks, "the peer's reply")
    assert added_to(two) == {*map(from_text, ("a.test", "b.test", "removed.test"))}
    assert (await one.domains.remove(["removed.test"])).peers[0]["confirmed"]


async def test_an_addition_is_sent_until_the_peer_can_save_it(pair, monkeypatch):
    one, two = pair
    monkeypatch.setattr(domain_sender, "_FAILING_SECONDS", 0.01)
    with monkeypatch.context() as patch:
        full = Mock(side_effect=NotSavedError("the disk is full"))
        patch.setattr(two.domain_lists.kept_lists, "keep_changes", full)
        assert "the disk is full" in (await one.domains.add(["a.test"], None)).warnings[-1]
        await until(lambda: full.call_count > 2, "further attempts")
    await until(lambda: not sender_of(one).tasks, "the last attempt")
    assert added_to(two) == {from_text("a.test")}


async def test_a_command_that_skipped_a_peer_does_not_undo_its_return(pair, monkeypatch):
    one, two = pair
    changes, is_skipped = sender_of(one), asyncio.Event()
    catch_up, exchange = changes._catch_up, changes._exchange

    async def probe_later(endpoint):
        # On a slow disk, a probe would otherwise succeed before the next command skips the peer.
        await is_skipped.wait()
        await catch_up(endpoint)

    monkeypatch.setattr(changes, "_catch_up", probe_later)
    async with two.domain_lists.changing:
        with monkeypatch.context() as patch:
            patch.setattr(protocol, "_CHANGE_SECONDS", 0.05)
            await one.domains.add(["a.test"], None)

    async def slowly(*arguments):
        peers = await exchange(*arguments)
        is_skipped.set()
        await until(lambda: not changes._silent, "the reply to a probe")
        return peers

    monkeypatch.setattr(changes, "_exchange", slowly)
    assert not (await one.domains.add(["b.test"], None)).peers[0]["confirmed"]
    assert (await one.domains.remove(["a.test"])).peers[0]["confirmed"]


async def test_a_down_peer_is_asked_by_one_request_and_the_third_gets_all(start, network):
    one, down, third = await start("one.test", "two.test", "three.test")
    network.down.add(down.port)
    first = await one.service.domains.add(["a.test"], None)
    confirmed = {peer["server"]: peer["confirmed"] for peer in first.peers}
    assert confirmed == {address_of(down): False, address_of(third): True}
    (warning,) = first.warnings
    assert warning.startswith(f"{address_of(down)}: not confirmed: no reply over TCP; an addition")
    network.senders.clear()
    assert (await one.service.domains.add(["b.test"], None)).warnings == first.warnings
    # A greeting and the change, for the third server; the rest are probes in the background.
    assert len([each for each in network.senders if each != "missed-domains"]) == 2
    assert profiles_of(third.service) == {"a.test": "default", "b.test": "default"}


async def test_a_peer_that_returns_gets_the_last_profile_but_no_removal(stages, pair, network):
    one, two = pair
    await one.domains.add(["cancelled.test"], None)
    network.down.add(stages[1].port)
    await one.domains.add(["new.test", "brief.test"], "default")
    await one.domains.add(["new.test"], "parked")
    (warning,) = (await one.domains.remove(["cancelled.test", "brief.test"])).warnings
    assert "repeat a removal" in warning
    await two.domains.api.change_here(["brief.test"], "default")
    network.down.clear()
    await until(lambda: not sender_of(one).tasks, "the missed additions")
    kept = {"cancelled.test": "default", "brief.test": "default"}
    assert profiles_of(two) == {**kept, "new.test": "parked"}
    # Repeating the removal changes nothing here, but reaches the peer.
    assert (await one.domains.remove([*kept])).changed == {}
    assert profiles_of(two) == {"new.test": "parked"}


async def test_the_log_names_the_removals_that_a_peer_has_missed(stages, pair, network, caplog):
    one, peer = pair[0], address_of(stages[1])
    await one.domains.add(["a.test", "b.test", "back.test"], None)
    network.down.add(stages[1].port)
    await one.domains.remove(["a.test", "b.test", "back.test"])
    await one.domains.add(["back.test"], None)
    network.down.clear()
    await until(lambda: not sender_of(one).tasks, "the peer's return")
    line = f"event=other_server_missed server={peer} change=remove names=a.test,b.test"
    assert logged(caplog, "other_server_missed") == [line]


async def test_a_stop_names_what_is_unsent(stages, pair, network, stack, caplog, monkeypatch):
    monkeypatch.setattr(domain_log, "MAX_NAMES", 60)
    network.down.add(stages[1].port)
    await pair[0].domains.add(["a.test"], "parked")
    await pair[0].domains.remove(names(70))
    await stack.aclose()
    added, *removed = logged(caplog, "other_server_missed")
    assert added.endswith(f"server={address_of(stages[1])} change=add profile=parked names=a.test")
    assert sorted(line.count(".test") for line in removed) == [10, 50]
    assert sum(line.endswith(" more=10") for line in removed) == 1


async def test_a_confirmed_change_cancels_the_missed_one(stages, pair):
    await edit(stages[1], PARKED, "")
    await pair[0].domains.add(["a.test", "b.test"], "parked")
    assert (await pair[0].domains.add(["a.test"], "default")).peers[0]["confirmed"]
    assert [[*each] for each in sender_of(pair[0])._missed.values()] == [[from_text("b.test")]]


@pytest.mark.parametrize(
    "failure", [protocol.NoReplyError("lost"), {"refusals": ["a reload"], "lacks": [None]}]
)
async def test_missed_names_wait_until_the_peer_tells_its_time(
    stages, pair, network, monkeypatch, failure
):
    network.down.add(stages[1].port)
    await pair[0].domains.add(["a.test"], "default")
    requests, call = [], protocol.PeerClient.call

    async def fail_once(client, request):
        requests.append(request)
        # The question for the time follows that for the profile.
        if any(each.get("profile") for each in requests[:-1]):
            monkeypatch.setattr(protocol.PeerClient, "call", record)
            return await AsyncMock(side_effect=[failure])()
        return await call(client, request)

    async def record(client, request):
        requests.append(request)
        return await call(client, request)

    monkeypatch.setattr(protocol.PeerClient, "call", fail_once)
    network.down.clear()
    await caught_up(pair[0])
    assert protocol.PeerClient.call is record
    (names_sent,) = (each["names"] for each in requests if each.get("names"))
    assert names_sent.startswith("a.test@")
    assert profiles_of(pair[1]) == {"a.test": "default"}


async def test_old_changes_are_forgotten_unless_a_peer_is_behind():
    kept, removed = from_text("a.test"), from_text("b.test")
    stamp = Stamp(0.0, time.monotonic() - domain_sender._REMOVED_SECONDS - 1)
    context = Mock(**{"domains.served.return_value.lists": {"api": content(["a.test"])}})
    context.domains.api.stamps = stamps = {kept: stamp, removed: stamp}
    changes = domain_sender.DomainSender(context, Mock(), Mock())
    changes.tasks.start(changes.forget_changes())
    for missed, wanted in ({"peer": {}}, {kept, removed}), ({}, {kept}):
        changes._missed = missed
        # Let the task begin its pause before the clock jumps.
        await asyncio.sleep(0)
        await fast_forward(domain_sender._REMOVED_SECONDS + 1)
        assert stamps.keys() == wanted
    await asyncio.sleep(0)
    stamps[kept] = Stamp(0.0, time.monotonic() - domain_sender._CHANGED_SECONDS - 1)
    await fast_forward(domain_sender._REMOVED_SECONDS + 1)
    assert not stamps
    changes.tasks.cancel()


async def test_a_change_that_is_made_while_old_ones_are_forgotten_is_remembered(monkeypatch):
    monkeypatch.setattr(domain_sender, "_STAMPS_PER_STEP", 1)
    monkeypatch.setattr(domain_sender, "_REMOVED_SECONDS", 0.01)
    first, *_, last = all_names = [from_text(f"{letter}.test") for letter in "abc"]
    context = Mock(**{"domains.served.return_value.lists": {}})
    context.domains.api.stamps = stamps = dict.fromkeys(all_names, Stamp(0.0, time.monotonic() - 1))
    changes = domain_sender.DomainSender(context, Mock(), Mock())
    changes.tasks.start(changes.forget_changes())
    while first in stamps:
        await asyncio.sleep(0)
    assert last in stamps
    stamps[last] = Stamp(0.0, time.monotonic() + 600)
    await until(lambda: stamps.keys() == {last})
    changes.tasks.cancel()


async def test_a_running_server_forgets_a_removal(start, monkeypatch):
    monkeypatch.setattr(domain_sender, "_REMOVED_SECONDS", 0.01)
    one, _ = (stage.service for stage in await start("one.test", "two.test"))
    await one.domains.add(["a.test", "b.test"], None)
    await one.domains.remove(["b.test"])
    await until(
        lambda: one.domains.api.stamps.keys() == {from_text("a.test")}, "the end of a stamp"
    )


async def test_peers_without_a_secret_keep_no_stamps(stages, pair):
    await edit(stages[0], SECRET, "")
    await pair[0].domains.add(["a.test"], None)
    assert not pair[0].domains.api.stamps


async def test_a_peer_that_leaves_the_configuration_is_no_longer_probed(stages, network):
    one, two = stages
    network.down.add(two.port)
    await one.service.domains.add(["a.test"], None)
    await edit(one, f"'{address_of(two)}'", "")
    await until(lambda: not sender_of(one.service).tasks, "the end of the probes")


async def test_a_peer_without_the_request_gets_additions_once_upgraded(pair, network, monkeypatch):
    one, two = pair
    unknown = AsyncMock(side_effect=protocol.PeerError("that server does not support the request"))
    with monkeypatch.context() as patch:
        patch.setattr(domain_receiver.DomainReceiver, "receive", unknown)
        done = await one.domains.add(["a.test"], None)
        assert (len(done.changed), done.peers[0]["confirmed"]) == (1, False)
        assert "does not support the request" in done.warnings[0]
        assert not (await sender_of(one).resend())["ok"]
    await until(lambda: not sender_of(one).tasks, "the missed addition")
    assert profiles_of(two) == {"a.test": "default"}


async def test_a_change_waits_until_the_peer_has_its_profile(stages, pair, network):
    await pair[0].domains.add(["a.test"], "default")
    await edit(stages[1], PARKED, "")
    *_, warning = (await pair[0].domains.add(["a.test"], "parked")).warnings
    assert "there is no profile parked: the profiles are default; an addition is sent" in warning
    await edit(stages[1], "profiles:\n", f"profiles:\n{PARKED}")
    await until(lambda: not sender_of(pair[0]).tasks, "the missed change")
    assert profiles_of(pair[1]) == {"a.test": "parked"}


async def test_a_lacking_profile_delays_only_its_names(stages, pair, network, caplog, monkeypatch):
    one, two = pair
    await edit(stages[1], PARKED, "")
    network.down.add(stages[1].port)
    await one.domains.add(["a.test"], "parked")
    await one.domains.add(["b.test"], "default")
    monkeypatch.setattr(
        two.domains.api, "change_here", spy := AsyncMock(wraps=two.domains.api.change_here)
    )
    network.down.clear()
    await until(lambda: spy.await_count > 10, "several probes")
    assert [call.args[0] for call in spy.await_args_list if call.args[0]] == [["b.test"]]
    (line,) = (each for each in caplog.messages if "event=other_server_refused" in each)
    assert "it lacks the profile parked; an addition is sent once that is fixed" in line
    await edit(stages[1], "profiles:\n", f"profiles:\n{PARKED}")
    await until(lambda: not sender_of(one).tasks, "the waiting name")


async def test_without_the_secret_a_change_stays_here(stages, pair):
    one, two = pair
    await edit(stages[0], SECRET, "")
    done = await one.domains.add(["a.test"], None)
    assert (done.peers, done.warnings, added_to(two)) == ((), [], set())
    with pytest.raises(RefusedError, match="no peer takes changes"):
        await sender_of(one).resend()


async def test_a_secondary_among_the_peers_need_not_confirm_and_misses_nothing(start):
    one, two, secondary = await start("one.test", "two.test", "three.test")
    await edit(secondary, SECRET, "")
    entry = f"{{address: 127.0.0.1, port: {secondary.port}, notify: false}}"
    await edit(one, "nodes:", f"transfers: {{secondaries: [{entry}]}}\nnodes:")
    done = await one.service.domains.add(["a.test"], None)
    assert ([peer["server"] for peer in done.peers], done.warnings) == ([address_of(two)], [])
    assert not any(sender_of(one.service)._missed.values())
    assert (await sender_of(one.service).resend())["ok"]


async def test_no_drain_or_query_waits_behind_a_large_change(stages, pair, network, monkeypatch):
    one, two = pair
    monkeypatch.setattr(domain_sender, "_PART", re.compile(r"(\S+)"))
    monkeypatch.setattr(protocol, "_CHANGE_SECONDS", 3600)
    async with two.domain_lists.changing:
        change = asyncio.create_task(one.domains.add(names(100), None))
        await until(lambda: two.domains.api._waiting, "the change at the peer")
        body = b'{"action": "drain", "node": "server1"}'
        drain = asyncio.create_task(one.features.get(COMPONENT).drains.run(body))
        await until(drain.done, "the drain")
        assert [each["confirmed"] for each in drain.result()["servers"]] == [True, True]
        assert await stages[1].addresses() == {"127.0.4.2"}
    assert (await change).peers[0]["confirmed"]
    # The peer's limit for one client must leave room for drains.
    assert network.most_open < two.publisher.config.limits.tcp_connections_per_client / 2


async def test_a_peers_warnings_about_an_addition_reach_the_sender(stages, pair, monkeypatch):
    one, two = pair
    await two.domains.api.change_here(["a.test"], "parked")
    monkeypatch.setattr(two.domain_lists.kept_lists, "keep_changes", Mock(return_value=False))
    changed, unsaved = (await one.domains.add(["a.test"], "default")).warnings
    peer = address_of(stages[1])
    assert changed == f"{peer}: a.test: the profile was changed from parked to default"
    assert unsaved.startswith(f"{peer}: this will not survive a restart")


async def test_a_peers_warning_that_repeats_our_own_is_omitted(pair):
    await pair[0].domains.add(["a.test"], "parked")
    done = await pair[0].domains.add(["a.test"], "default")
    assert done.warnings == ["a.test: the profile was changed from parked to default"]


async def test_no_reply_has_the_advice_about_another_requests_names(pair):
    wanted = ["a.test", "www.b.test", "www.c.test", "d.test"]
    replies = await asyncio.gather(*(pair[0].domains.add([each], None) for each in wanted))
    assert [len(each.warnings) for each in replies] == [0, 1, 1, 0]


async def test_a_peers_last_warnings_about_a_removal_reach_the_sender(stages, pair, monkeypatch):
    one, two = pair
    await one.domains.add(names(5), None)
    await edit(stages[1], "other.test", ", ".join(names(5)))
    monkeypatch.setattr(two.domain_lists.kept_lists, "keep_changes", Mock(return_value=False))
    *served, unsaved = (await one.domains.remove(names(5))).warnings
    assert ["is still served" in each for each in served] == [True, True]
    assert unsaved.startswith(f"{address_of(stages[1])}: this will not survive a restart")


async def test_a_missed_addition_that_the_peer_refuses_is_logged(stages, pair, network, caplog):
    network.down.add(stages[1].port)
    await pair[0].domains.add(["other.test"], "parked")
    network.down.clear()
    await until(lambda: not sender_of(pair[0]).tasks, "the missed addition")
    (line,) = (each for each in caplog.messages if "event=other_server_refused" in each)
    assert f"server={address_of(stages[1])}" in line
    assert "other.test: it already has the profile default" in line
    assert line.endswith("repeat the command")


async def test_the_peer_names_all_missed_additions_that_it_refuses(stages, pair, network, caplog):
    await edit(stages[1], "other.test", ", ".join(names(5)))
    network.down.add(stages[1].port)
    await pair[0].domains.add([*names(5), "taken.test"], "parked")
    network.down.clear()
    await until(lambda: not sender_of(pair[0]).tasks, "the missed additions")
    assert f"event=domains_refused names={','.join(names(5))}" in caplog.messages


async def test_a_peer_that_only_greets_gets_no_missed_names(pair, network, monkeypatch):
    receive = AsyncMock(side_effect=protocol.PeerError("it cannot change its list"))
    monkeypatch.setattr(domain_receiver.DomainReceiver, "receive", receive)
    await pair[0].domains.add(["a.test"], None)
    await until(lambda: receive.call_count >= 3, "two probes")
    assert [call.args[0]["names"] for call in receive.call_args_list[:3]] == ["a.test", "", ""]


async def test_a_stop_cancels_the_probes(stages, pair, network, stack):
    network.down.add(stages[1].port)
    await pair[0].domains.add(["a.test"], None)
    (probes,) = sender_of(pair[0]).tasks
    await stack.aclose()
    assert probes.cancelling()
