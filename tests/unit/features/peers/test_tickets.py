"""Tests the replay protection of requests between peers."""

from rrdns.features.peers.tickets import LIFETIME_SECONDS, Tickets


def test_a_request_is_accepted_once_by_its_issuer_and_in_time() -> None:
    tickets = Tickets("one")
    ticket = list(tickets.issue(100.0))
    assert not Tickets("two").redeem(ticket, "a", 100.0)
    assert not tickets.redeem(None, "a", 100.0)
    assert tickets.redeem(ticket, "a", 100.0)
    for now in (100.0, 100.0 + LIFETIME_SECONDS, 101.0 + LIFETIME_SECONDS):
        assert not tickets.redeem(ticket, "a", now)
    assert not tickets.redeem(ticket, "b", 101.0 + LIFETIME_SECONDS)
