"""The keys in etcd, and what their values mean: docs/cluster.md lists them.

Others may write below the prefix, so every value is checked and what makes no sense is ignored.
"""

import json
from dataclasses import dataclass
from typing import Final, NamedTuple

from rrdns.model.targets import ALL, ANY, MAJORITY, Check, Quorum, TargetKey, Verdict

FORMAT: Final = "1"
_MOST_OCTETS = 4096
_VERDICTS = {b"up": Verdict.UP, b"down": Verdict.DOWN}


@dataclass(frozen=True, slots=True)
class Member:
    """One server of a cluster: `id` differs for each start, `since` is unix seconds.

    `tells`: somebody is told of its alerts.
    """

    id: str
    since: float
    version: str
    quorum: Quorum
    tells: bool = False


class Keys(NamedTuple):
    """Builds the keys below a prefix."""

    prefix: str

    @property
    def root(self) -> str:
        """What all keys of this format begin with."""
        return f"{self.prefix}/{FORMAT}/"

    def member(self, name: str) -> str:
        """Return the key of a member."""
        return f"{self.root}members/{name}"

    def vote(self, name: str, target: TargetKey) -> str:
        """Return the key of a member's vote on a target."""
        return f"{self.root}votes/{name}/{target_text(target)}"

    def wake(self, target: TargetKey) -> str:
        """Return the key that makes members check a target at once."""
        return f"{self.root}wakes/{target_text(target)}"

    def seen(self, name: str) -> str:
        """Return the key that tells up to which revision a member follows all overrides."""
        return f"{self.root}seen/{name}"

    def told(self, name: str) -> str:
        """Return the key that has the alerts which a member told for all."""
        return f"{self.root}told/{name}"

    def damped(self, name: str) -> str:
        """Return the key that has the targets which a member's flap damping wants out."""
        return f"{self.root}damped/{name}"

    def override(self, place: str) -> str:
        """Return the key of the last override for a place."""
        return f"{self.root}orders/{place}"

    def split(self, key: str) -> tuple[str, str]:
        """Return the kind of a key and the rest of it."""
        kind, _, rest = key.removeprefix(self.root).partition("/")
        return kind, rest


def target_text(target: TargetKey) -> str:
    """Return a target as keys name it: ``ADDRESS,PORT,CHECK``."""
    return f"{target.address},{target.port},{target.check}"


def read_target(text: str) -> TargetKey | None:
    """Return the target that a key names."""
    try:
        address, port, check = text.split(",")
        return TargetKey(address, int(port), Check(check))
    except ValueError:
        return None


def read_verdict(value: bytes) -> Verdict | None:
    """Return the verdict of a vote."""
    return _VERDICTS.get(value)


def write_member(member: Member) -> bytes:
    """Return a member as JSON."""
    return json.dumps(
        {
            "id": member.id,
            "since": member.since,
            "version": member.version,
            "quorum": member.quorum,
            "alerts": member.tells,
        }
    ).encode()


def read_member(value: bytes) -> Member | None:
    """Read a member; None for anything else."""
    try:
        found = json.loads(value) if len(value) <= _MOST_OCTETS else {}
        quorum, version, since = found["quorum"], found["version"], found["since"]
        is_number = type(quorum) is int and quorum > 0
        if not is_number and quorum not in (ANY, MAJORITY, ALL):
            return None
        if not all(isinstance(each, str) for each in (found["id"], version)):
            return None
        # Older versions tell nobody.
        tells = found.get("alerts") is True
        return Member(found["id"], float(since), version, quorum, tells)
    except (ValueError, KeyError, TypeError, OverflowError, RecursionError):
        return None
