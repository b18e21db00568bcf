"""A model of how fail2ban 1.0 counts the refusals of one client, with its default settings."""

_BAN_AT = 5
_FIND_SECONDS = 600.0
# It looks for clients to forget on every tenth turn of a loop that waits for a second.
_CLEANUP_SECONDS = 10.0


class Fail2ban:
    """Keeps a count, not a list of times: beyond its window, it scales the count down."""

    def __init__(self):
        self._count, self._first, self._last = 0, 0.0, 0.0

    def bans_after(self, at):
        """Count a refusal at this time in seconds; return whether it causes a ban."""
        if not self._count or at - self._last > _FIND_SECONDS + _CLEANUP_SECONDS:
            self._count, self._first = 0, at
        elif at - self._first > _FIND_SECONDS:
            self._count = round(self._count * _FIND_SECONDS / (at - self._first))
            self._first = at - _FIND_SECONDS
        self._count, self._last = (self._count + 1) % _BAN_AT, at
        return not self._count
