"""Chooses which cluster member sends the notification for an alert that all members see."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import replace

from rrdns.features.alerts.lifecycle import TOGETHER_SECONDS, Alert
from rrdns.features.alerts.messages import group_key
from rrdns.features.alerts.model import Key, common_name
from rrdns.features.cluster.model import CLUSTER
from rrdns.features.cluster.state import Cluster
from rrdns.status.view import View

# Allowance for members evaluating the rules at slightly different times.
_OTHER_SECONDS = 5.0
# Precedes the name of an alert that a member could not deliver.
_FAILED = "!"


def sent_by_this_server(
    alerts: Mapping[Key, Alert], is_shared: Callable[[str], bool]
) -> frozenset[str]:
    """Return the cluster-wide names of the shared alerts that this server marks as sent."""
    sent = (key for key, each in alerts.items() if each.group and is_shared(key[0]))
    return frozenset(map(common_name, sent))


def failed_on_this_server(
    alerts: Mapping[Key, Alert], is_shared: Callable[[str], bool], failed_groups: Collection[str]
) -> frozenset[str]:
    """Return the names that ask the other members to send the alerts in `failed_groups`."""
    return frozenset(
        _FAILED + common_name(key)
        for key, each in alerts.items()
        if each.group and is_shared(key[0]) and group_key(each.sent_as, each.group) in failed_groups
    )


class Sharing:
    """Decides which alerts this server sends; `is_shared` identifies cluster-wide rules.

    The sender is chosen from the members that have a notification channel and monitor the alert's
    address. The longest-running one is chosen, because it knows what was already sent. If
    it reports that all its channels failed, every other member sends the alert. Silence is no such
    report: members notice a condition at different times, and a channel may just be slow.

    A member that is cut off from etcd also sends, but waits for one lease period first. It may only
    have been paused, and another member may have sent the alert meanwhile.
    """

    def __init__(
        self, view: View, cluster: Cluster | None, is_shared: Callable[[str], bool]
    ) -> None:
        self._is_shared = is_shared
        self._cluster = cluster
        self._unix_now = view.unix_now
        self._senders: dict[str | None, str | None] = {}
        if cluster is None:
            return
        settings = CLUSTER.of(view.config)
        self._lease_seconds = 0.0 if settings is None else settings.lease_seconds
        # None while this server is connected to the cluster. Otherwise, whether it has been cut off
        # from etcd for a whole lease period.
        self._stays_alone = (
            None
            if cluster.alone_since is None
            else view.unix_now - cluster.alone_since >= self._lease_seconds
        )
        self._checked = {
            name: {key.address for key in votes} for name, votes in cluster.votes.items()
        }

    def is_ours(self, key: Key) -> bool:
        """Return whether this server is responsible for sending an alert."""
        if self._cluster is None or not self._is_shared(key[0]):
            return True
        if self._stays_alone is not None:
            return self._stays_alone
        address = dict(key[1]).get("address")
        if address not in self._senders:
            self._senders[address] = self._choose_sender(address)
        return self._senders[address] == self._cluster.name

    def must_take_over(self, alert: Alert) -> bool:
        """Return whether this server left an alert to a member that could not deliver it."""
        if self._cluster is None or alert.group is None or (alert.group and alert.sent_as):
            return False
        return _FAILED + common_name(alert.key) in self._cluster.sent_alerts

    def _choose_sender(self, address: str | None) -> str | None:
        cluster = self._cluster
        assert cluster is not None  # noqa: S101
        own = self._checked.get(cluster.name, set())

        def knows(name: str) -> bool:
            checked = self._checked.get(name, set())
            # If the alert is not about one address, exclude members that check none of this
            # server's addresses: they may belong to another cluster that uses the same etcd prefix.
            return address in checked if address else not (own and own.isdisjoint(checked))

        able = [name for name in cluster.alert_senders if knows(name)] or cluster.alert_senders
        return min(able, key=lambda name: (cluster.members[name][0], name), default=None)

    def patience_seconds(self, key: Key) -> float:
        """Return how much longer this server waits before it assumes that a peer sent an alert.

        The delay lets this server notice a dead sender and take over. It includes the time for
        which the sender may delay an alert in order to group it with others.
        """
        if self.is_ours(key):
            return 0.0
        return self._lease_seconds + TOGETHER_SECONDS + _OTHER_SECONDS

    def with_those_of_others(
        self, alerts: Mapping[Key, Alert], *, has_returned: bool
    ) -> Mapping[Key, Alert]:
        """Return a copy of `alerts` in which the alerts sent by other members are marked as sent.

        Alerts that this server is responsible for are marked only if it has just rejoined the
        cluster (`has_returned`). Otherwise a peer that is slow to see an alert resolve would
        suppress the notification when that alert fires again.
        """
        if self._cluster is None or not self._cluster.sent_alerts:
            return alerts
        sent_by_peers, group = self._cluster.sent_alerts, f"{self._unix_now:.3f}"
        return {
            key: replace(each, group=group, sent_at=self._unix_now)
            if each.group is None
            and self._is_shared(key[0])
            and common_name(key) in sent_by_peers
            and (has_returned or not self.is_ours(key))
            else each
            for key, each in alerts.items()
        }
