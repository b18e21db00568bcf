"""UDP rate limiting applies to precompiled and other replies alike; a valid cookie exempts."""

from dataclasses import replace
from functools import cache
from ipaddress import ip_network

import pytest
from support.stages.udp import MX1, SNAPSHOT, TABLE, MakeLoop, Staged, client
from support.wire.queries import make_query, opt
from support.worlds.hosted_zones import HOSTED, ODD, rrset
from support.worlds.hosted_zones import PLAIN as CONTENTS
from support.worlds.signing import signed

from rrdns.model.names import from_text
from rrdns.model.rrtypes import ANY, CNAME, REFUSED, TXT
from rrdns.model.settings import Limits
from rrdns.model.snapshot import Snapshot
from rrdns.model.zone_map import ZoneMap
from rrdns.model.zones import Profile, Zone
from rrdns.server import udp
from rrdns.table.compiler import compile_table
from rrdns.table.table import Table

TC = 0x02
PLAIN = Limits(responses_per_second=3, slip=0, exempt=())
SECRET = bytes(range(16))
WITH_COOKIES = compile_table(replace(SNAPSHOT, cookie_secrets=(SECRET,)), 1)
COOKIE = 10
CLIENT_COOKIE = b"\0\x0a\0\x08clientck"


class _Clock:
    """A fake clock, so that the rate limit's next second cannot begin in the middle of a test."""

    def __init__(self) -> None:
        self.seconds = 1000.0

    def monotonic(self) -> float:
        return self.seconds

    def time(self) -> float:
        return 1_700_000_000.0 + self.seconds


CLOCK = _Clock()


@pytest.fixture(autouse=True)
def clock(monkeypatch: pytest.MonkeyPatch) -> _Clock:
    CLOCK.seconds = 1000.0
    monkeypatch.setattr(udp, "time", CLOCK)
    return CLOCK


def replies(loop: Staged, port: int, packet: bytes, count: int) -> list[bytes]:
    """Send a packet `count` times, stepping the loop manually, and return the replies."""
    with client(port) as asker:
        asker.setblocking(False)
        found = []
        for _ in range(count):
            asker.send(packet)
            loop.turn(CLOCK.time())
            try:
                found.append(asker.recv(4096))
            except BlockingIOError:
                continue
        return found


@pytest.mark.parametrize("rrtype", ["A", ANY], ids=["hit", "miss"])
def test_hits_and_misses_are_limited_alike(make_loop: MakeLoop, rrtype: str | int) -> None:
    loop, port = make_loop(limits=PLAIN)
    assert len(replies(loop, port, make_query(MX1, rrtype), 10)) == 3
    assert loop.limited == {"dropped": 7}
    assert not loop.dropped


@cache
def _with_wildcards(home: str) -> Table:
    """Return a table in which `home` has wildcards below text.wild.test and alias.wild.test."""
    apex, profile = from_text("wild.test"), Profile("default", CONTENTS)
    wildcards = {
        b"\1*\4text": {TXT: rrset(TXT, b"\1x")},
        b"\1*\5alias": {CNAME: rrset(CNAME, from_text("www.example.net"))},
    }
    contents = replace(CONTENTS, rrsets={**CONTENTS.rrsets, **wildcards})
    if home == "hosted zone with a local RNAME":
        contents = replace(contents, soa=ODD.soa)
    if home.endswith("domain"):
        profile = Profile("default", contents)
        snapshot = Snapshot({}, {"default": profile}, {apex: profile}, {})
    else:
        zone = Zone(apex, contents, HOSTED if home.startswith("hosted") else None)
        snapshot = Snapshot(ZoneMap({}).changed({apex: zone}), {"default": profile}, {}, {})
    return compile_table(signed(snapshot) if home.startswith("signed") else snapshot, 1)


@pytest.mark.parametrize(
    "home",
    [
        *("zone", "signed zone", "domain", "signed domain"),
        *("hosted zone", "hosted zone with a local RNAME"),
    ],
)
def test_names_below_a_wildcard_share_an_account(
    make_loop: MakeLoop, clock: _Clock, home: str
) -> None:
    loop, port = make_loop(limits=PLAIN, table=_with_wildcards(home))
    # The table has no reply for a query with only the flags AD and CD.
    forms = [{}, {"tail": opt(flags=0x8000)}, {"flags": 0x30}]
    questions = [("text", "TXT"), ("text", ANY), ("alias", "A"), ("alias", "DS")]
    for label, rrtype in questions:
        clock.seconds += 60
        packets = [
            make_query(f"N{number}.{label}.wild.test.", rrtype, **form)
            for number, form in enumerate(forms * 3)
        ]
        found = [reply for packet in packets for reply in replies(loop, port, packet, 1)]
        assert len(found) == 3, (label, rrtype)


def test_slip_sends_tc(make_loop: MakeLoop) -> None:
    loop, port = make_loop(limits=replace(PLAIN, slip=2))
    found = replies(loop, port, make_query(MX1), 9)
    assert [bool(reply[2] & TC) for reply in found] == [False] * 3 + [True] * 3
    assert all(len(reply) == len(make_query(MX1)) for reply in found[3:])
    assert loop.limited == {"dropped": 3, "slipped": 3}


def test_refusals_share_an_account_whatever_the_name(make_loop: MakeLoop) -> None:
    loop, port = make_loop(limits=PLAIN)
    found = [
        reply
        for number in range(5)
        for reply in replies(loop, port, make_query(f"host{number}.other.test."), 1)
    ]
    assert [reply[3] & 15 for reply in found] == [REFUSED] * 3


def test_a_second_later_there_is_credit_again(make_loop: MakeLoop, clock: _Clock) -> None:
    loop, port = make_loop(limits=PLAIN)
    assert len(replies(loop, port, make_query(MX1), 3)) == 3
    clock.seconds += 1
    assert len(replies(loop, port, make_query(MX1), 4)) == 3


@pytest.mark.parametrize(
    "limits",
    [replace(PLAIN, responses_per_second=0), replace(PLAIN, exempt=(ip_network("127.0.0.0/8"),))],
)
def test_no_client_is_limited_if_limits_are_off_or_it_is_exempt(
    make_loop: MakeLoop, limits: Limits
) -> None:
    loop, port = make_loop(limits=limits)
    for rrtype in ("A", ANY):
        assert len(replies(loop, port, make_query(MX1, rrtype), 20)) == 20
    assert not loop.limited


def test_new_limits_count_at_once(make_loop: MakeLoop) -> None:
    loop, port = make_loop(limits=replace(PLAIN, responses_per_second=0))
    assert len(replies(loop, port, make_query(MX1), 10)) == 10
    loop.set_limits(PLAIN)
    assert len(replies(loop, port, make_query(MX1), 10)) == 3


@pytest.mark.parametrize("rrtype", ["A", ANY], ids=["hit", "miss"])
def test_a_valid_cookie_exempts_and_others_do_not(
    make_loop: MakeLoop, clock: _Clock, rrtype: str | int
) -> None:
    loop, port = make_loop(limits=PLAIN, table=WITH_COOKIES)
    (reply,) = replies(loop, port, make_query(MX1, rrtype, tail=opt(options=CLIENT_COOKIE)), 1)
    given = reply[-28:]
    assert given[:12] == b"\0\x0a\0\x18" + CLIENT_COOKIE[4:]
    known = make_query(MX1, rrtype, tail=opt(options=given))
    assert len(replies(loop, port, known, 20)) == 20
    assert not loop.limited
    forged = make_query(MX1, rrtype, tail=opt(options=given[:-1] + bytes([given[-1] ^ 1])))
    assert not replies(loop, port, forged, 5)
    assert not replies(loop, port, make_query(MX1, rrtype, tail=opt(options=CLIENT_COOKIE)), 5)
    assert not replies(loop, port, make_query(MX1, rrtype, tail=opt()), 5)
    assert not replies(loop, port, make_query(MX1, rrtype), 5)
    assert loop.limited == {"dropped": 20}
    # An hour later the cookie has expired, so the client gets only the replies that its refilled
    # rate limit allows.
    clock.seconds += 3700
    assert len(replies(loop, port, known, 10)) == 3


def test_without_secrets_no_cookie_exempts(make_loop: MakeLoop) -> None:
    loop, port = make_loop(limits=PLAIN, table=TABLE)
    packet = make_query(MX1, tail=opt(options=b"\0\x0a\0\x18" + bytes(24)))
    assert len(replies(loop, port, packet, 10)) == 3
