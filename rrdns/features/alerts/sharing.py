"""Which server of a cluster tells of an alert that all of them see."""

from collections.abc import Callable, Mapping
from dataclasses import replace

from rrdns.features.alerts.lifecycle import TOGETHER_SECONDS, Alert
from rrdns.features.alerts.model import Key, common_name
from rrdns.web.view import View

# Two servers do not look at the same moment.
_OTHER_SECONDS = 5.0


def told_here(alerts: Mapping[Key, Alert], is_shared: Callable[[str], bool]) -> frozenset[str]:
    """Return the common names of the shared alerts of which a message is known here."""
    told = (key for key, each in alerts.items() if each.told and is_shared(key[0]))
    return frozenset(map(common_name, told))


class Sharing:
    """The share of this server at one moment; `is_shared` says which rules all servers see.

    Of the servers that have somebody to tell and check the address that an alert is about, the one
    that runs longest tells: it knows what was told. One that stays alone tells, too, but not at
    once: it may have stood still, and another one took its place.
    """

    def __init__(self, view: View, is_shared: Callable[[str], bool]) -> None:
        self._is_shared = is_shared
        self._cluster = cluster = view.cluster
        self._unix_now = view.unix_now
        self._tellers: dict[str | None, str | None] = {}
        if cluster is None:
            return
        settings = view.config.cluster
        self._lease_seconds = 0.0 if settings is None else settings.lease_seconds
        # None: it is not alone.
        self._stays_alone = (
            None
            if cluster.alone_since is None
            else view.unix_now - cluster.alone_since >= self._lease_seconds
        )
        self._checked = {
            name: {key.address for key in votes} for name, votes in cluster.votes.items()
        }

    def is_ours(self, key: Key) -> bool:
        """Return whether this server tells of an alert."""
        if self._cluster is None or not self._is_shared(key[0]):
            return True
        if self._stays_alone is not None:
            return self._stays_alone
        address = dict(key[1]).get("address")
        if address not in self._tellers:
            self._tellers[address] = self._teller(address)
        return self._tellers[address] == self._cluster.name

    def _teller(self, address: str | None) -> str | None:
        cluster = self._cluster
        assert cluster is not None  # noqa: S101
        own = self._checked.get(cluster.name, set())

        def knows(name: str) -> bool:
            checked = self._checked.get(name, set())
            # Those who check nothing in common may be another cluster.
            return address in checked if address else not (own and own.isdisjoint(checked))

        able = [name for name in cluster.tellers if knows(name)] or cluster.tellers
        return min(able, key=lambda name: (cluster.members[name][0], name), default=None)

    def patience_seconds(self, key: Key) -> float:
        """Return how much later than the others this server thinks that an alert was told.

        If the server that tells dies, the next one knows it before. That server may have waited for
        more to tell.
        """
        if self.is_ours(key):
            return 0.0
        return self._lease_seconds + TOGETHER_SECONDS + _OTHER_SECONDS

    def with_those_of_others(
        self, alerts: Mapping[Key, Alert], *, has_returned: bool
    ) -> Mapping[Key, Alert]:
        """Return the alerts; those that another server told are told.

        Who tells believes that only when it `has_returned`: the others notice an end later, and an
        alert that began anew has to be told.
        """
        if self._cluster is None or not self._cluster.told:
            return alerts
        told, group = self._cluster.told, f"{self._unix_now:.3f}"
        return {
            key: replace(each, told=group)
            if each.told is None
            and self._is_shared(key[0])
            and common_name(key) in told
            and (has_returned or not self.is_ours(key))
            else each
            for key, each in alerts.items()
        }
