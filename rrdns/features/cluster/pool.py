"""The local copy of the cluster's members and votes in etcd."""

import time
from collections.abc import Mapping

from rrdns.features.cluster.etcd import Item
from rrdns.features.cluster.keys import (
    Member,
    read_evidence,
    read_member,
    read_target,
    read_verdict,
)
from rrdns.model.assessment import Evidence
from rrdns.model.targets import TargetKey, Verdict

_MAX_DIGITS = 20


class Pool:
    """The members and their votes as stored in etcd, by member name.

    - `details`: each member's evidence on the targets that have not passed everything.
    - `seen`: the etcd revision up to which each member has applied all overrides.
    - `sent_alerts`: the cluster-wide names of the alerts that each member has sent.
    - `damped`: the targets that each member's flap damping would keep out of DNS.
    - `left`: the former members, with the Unix time when each left.
    """

    def __init__(self) -> None:
        self.members: dict[str, Member] = {}
        self.votes: dict[str, dict[TargetKey, Verdict]] = {}
        self.details: dict[str, dict[TargetKey, Evidence]] = {}
        self.seen: dict[str, int] = {}
        self.sent_alerts: dict[str, frozenset[str]] = {}
        self.damped: dict[str, frozenset[TargetKey]] = {}
        self.left: dict[str, float] = {}

    def emptied(self) -> Pool:
        """Return an empty pool to be refilled from etcd.

        Each current member is marked as having left until its key is read again.
        """
        pool = Pool()
        pool.left = {**self.left, **dict.fromkeys(self.members, time.time())}
        return pool

    def late(self, revision: int) -> list[str]:
        """Return the members that have not applied all overrides up to a revision."""
        return [name for name in self.members if self.seen.get(name, revision) < revision]

    @property
    def ballots(self) -> dict[str, Mapping[TargetKey, Verdict]]:
        """The votes of the current members, by name; votes of former members are excluded."""
        return {name: cast for name, cast in self.votes.items() if name in self.members}

    def take(self, kind: str, rest: str, item: Item | None) -> None:
        """Apply a changed key, or a deleted one if `item` is None; ignore invalid values."""
        if kind == "members":
            # A real member's key has a lease and lies directly below "members/". Ignore other keys.
            is_ours = item is not None and item.is_leased and rest and "/" not in rest
            member = read_member(item.value) if item is not None and is_ours else None
            if member is not None:
                self.members[rest] = member
                self.left.pop(rest, None)
            elif self.members.pop(rest, None) is not None:
                self.left[rest] = time.time()
        elif kind == "seen":
            self.seen.pop(rest, None)
            if item is not None and item.value.isdigit() and len(item.value) < _MAX_DIGITS:
                self.seen[rest] = int(item.value)
        elif kind == "told":
            names = b"" if item is None else item.value
            self.sent_alerts[rest] = frozenset(names.decode("ascii", "replace").split())
        elif kind == "damped":
            texts = (b"" if item is None else item.value).decode("ascii", "replace").split()
            self.damped[rest] = frozenset(filter(None, map(read_target, texts)))
        elif kind == "votes":
            _store(self.votes, rest, item and read_verdict(item.value))
        elif kind == "checks":
            _store(self.details, rest, item and read_evidence(item.value))


def _store[T](by_member: dict[str, dict[TargetKey, T]], path: str, value: T | None) -> None:
    """Set or delete the value at ``MEMBER/TARGET``."""
    name, _, text = path.partition("/")
    if (target := read_target(text)) is None:
        return
    values = by_member.setdefault(name, {})
    if value is None:
        values.pop(target, None)
    else:
        values[target] = value
