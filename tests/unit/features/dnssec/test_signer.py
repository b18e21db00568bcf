"""Tests that signatures are valid, deterministic, and aligned to fixed time windows."""

import pytest
from support.worlds.signing import DAY, NOW, WINDOWS, make_key

from rrdns.features.dnssec.algorithms import ED25519
from rrdns.features.dnssec.keys import Key, Timing
from rrdns.features.dnssec.model import INCEPTION_SECONDS
from rrdns.features.dnssec.rollover import begin_roll, begin_withdrawal
from rrdns.features.dnssec.signer import KeyRing, Signer, SignerInputs, Windows
from rrdns.model.names import from_text
from rrdns.model.rrtypes import DNSKEY, MX, A
from rrdns.model.zones import RRset

ZONE = from_text("example.com.")
SET = RRset(A, 60, (b"\2\0\0\2", b"\1\0\0\1"))


def signer(*keys: Key, now: int = NOW) -> Signer:
    return Signer(SignerInputs(keys or (make_key(ZONE),), WINDOWS, 3600, cds=True, now=now))


def test_the_order_of_records_and_the_case_of_names_change_no_signature() -> None:
    one = signer()
    first = one.sign(ZONE, ZONE, SET)
    assert one.sign(ZONE, ZONE, RRset(A, 60, SET.rdatas[::-1])) is first
    assert one.signature_count == 1
    upper, lower = (RRset(MX, 60, (b"\0\1" + from_text(name),)) for name in ("mx.", "mx."))
    upper = RRset(MX, 60, (b"\0\1\2MX\0",))
    assert one.sign(ZONE, ZONE, upper) == one.sign(ZONE, ZONE, lower)


@pytest.mark.parametrize("algorithm", [13, ED25519])
def test_servers_with_one_key_sign_the_same_bytes(algorithm: int) -> None:
    key = make_key(ZONE, algorithm=algorithm)
    assert signer(key).sign(ZONE, ZONE, SET) == signer(key, now=NOW + 60).sign(ZONE, ZONE, SET)


def test_a_ksk_signs_the_keys_and_a_zsk_the_rest() -> None:
    ksk, zsk = make_key(ZONE), make_key(ZONE, flags=256)
    ring = KeyRing.of([ksk, zsk, make_key(ZONE, Timing(1))], NOW)
    assert ring == KeyRing((ksk,), (zsk,))
    assert KeyRing.of([ksk], NOW) == KeyRing((ksk,), (ksk,))
    assert KeyRing.of([zsk], NOW) == KeyRing((zsk,), (zsk,))
    both = signer(ksk, zsk)
    of_keys = both.sign(ZONE, ZONE, RRset(DNSKEY, 60, (ksk.dnskey, zsk.dnskey)))
    assert [int.from_bytes(rdata[16:18], "big") for rdata in of_keys] == [ksk.tag]
    assert int.from_bytes(both.sign(ZONE, ZONE, SET)[0][16:18], "big") == zsk.tag


def test_a_key_for_everything_takes_over_from_a_zsk() -> None:
    # A KSK that is merely newer than the ZSK, as BIND may create it, does not take over the ZSK's
    # role.
    ksk, zsk = make_key(ZONE, Timing(2, 2, 2)), make_key(ZONE, flags=256)
    assert KeyRing.of([ksk, zsk], NOW) == KeyRing((ksk,), (zsk,))
    times, (ksk, zsk) = begin_roll([ksk, zsk], 60, NOW)
    new = make_key(ZONE, times)
    assert KeyRing.of([ksk, zsk, new], NOW) == KeyRing((ksk, new), (zsk, new))
    # During a withdrawal of DNSSEC, the KSK and the ZSK keep their roles.
    leaving = begin_withdrawal([make_key(ZONE), make_key(ZONE, flags=256)], NOW)
    assert KeyRing.of(leaving, NOW) == KeyRing((leaving[0],), (leaving[1],))


def test_two_keys_that_are_in_use_both_sign() -> None:
    keys = make_key(ZONE), make_key(ZONE, Timing(2, 2, 2))
    assert len(signer(*keys).sign(ZONE, ZONE, SET)) == 2


def test_the_signature_cache_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("rrdns.features.dnssec.signer._MAX_REMEMBERED", 2)
    one = signer()
    for _ in range(2):
        for octet in range(3):
            one.sign(ZONE, ZONE, RRset(A, 60, (bytes([octet, 0, 0, 1]),)))
    assert one.signature_count == 6


def test_a_signature_lasts_longer_than_it_is_given_out() -> None:
    for second in range(0, 20 * DAY, 7777):
        one = signer(now=NOW + second)
        left = one.expiration(ZONE) - (NOW + second)
        assert 7 * DAY <= left <= 14 * DAY - INCEPTION_SECONDS
        start = one.since(ZONE)
        assert one.expiration(ZONE) == start - INCEPTION_SECONDS + 14 * DAY
        assert start % 3600 == 0
        assert start <= NOW + second < start + WINDOWS.period_seconds


def test_zones_have_windows_of_their_own() -> None:
    starts = {WINDOWS.start(from_text(f"c{number}.test."), NOW) for number in range(500)}
    assert len(starts) > 100


def test_windows_can_be_short() -> None:
    windows = Windows(3600 + 100, 90)
    assert (windows.period_seconds, windows.step_seconds) == (10, 10)
    assert windows.start(ZONE, 1234) == 1230
    assert windows.next_step(1230) == 1240
    assert WINDOWS.next_step(NOW) == NOW - NOW % 3600 + 3600


def test_a_change_of_keys_is_a_change_of_signatures() -> None:
    key = make_key(ZONE, Timing(1, 1, 1, inactive=NOW - 5))
    assert signer(key, make_key(ZONE)).since(ZONE) == NOW - 5


def test_the_oldest_signatures_of_many_zones_expire_no_earlier_than_reported() -> None:
    zones = [from_text(f"c{number}.test.") for number in range(300)]
    for second in (0, 1800, 3599):
        one = signer(now=NOW - NOW % 3600 + second)
        ends = [one.expiration(zone) for zone in zones]
        expiration = WINDOWS.earliest_expiration(one.terms.now)
        assert expiration == min(ends)


def test_the_list_of_queried_domains_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("rrdns.features.dnssec.signer.MAX_QUERIED", 1)
    one, other = signer(), from_text("other.test.")
    one.series([(b"", SET)]).sign(other)
    assert not one.asked
    for apex in (ZONE, other):
        one.sign(apex, apex, SET)
    assert list(one.asked) == [ZONE]
