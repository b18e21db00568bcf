"""Replay protection for requests from peers.

A ticket names one run of one server and a time on its monotonic clock. The signature of a request
covers its ticket, so a copy is useless on another peer, after a restart, and once the ticket has
expired. Until then, the request's ID is remembered.
"""

from typing import Final

LIFETIME_SECONDS: Final = 60.0


class Tickets:
    """Issues and redeems tickets; `instance` must be random and new at each start."""

    def __init__(self, instance: str) -> None:
        self.instance = instance
        self._redeemed_at: dict[str, float] = {}

    def issue(self, now: float) -> tuple[str, float]:
        """Return a new ticket, which the peer must include in its next request."""
        return self.instance, now

    def redeem(self, ticket: object, request_id: str, now: float) -> bool:
        """Return whether a request has a valid ticket of this server, and was not seen before."""
        self._redeemed_at = {
            each: at for each, at in self._redeemed_at.items() if now - at <= LIFETIME_SECONDS
        }
        match ticket:
            case [self.instance, float(issued_at)] if 0 <= now - issued_at <= LIFETIME_SECONDS:
                is_new = request_id not in self._redeemed_at
                self._redeemed_at.setdefault(request_id, now)
                return is_new
            case _:
                return False
