"""Values of alerts: what one is about, and whom to tell."""

from dataclasses import dataclass
from hashlib import sha256

Labels = frozenset[tuple[str, str]]
# The name of the rule, and the labels of what it holds for.
Key = tuple[str, Labels]


# What each server says of itself.
_OWN_LABELS = frozenset({"job", "instance"})


def common_name(key: Key) -> str:
    """Return what all servers of a cluster call an alert that all of them see."""
    labels = sorted(pair for pair in key[1] if pair[0] not in _OWN_LABELS)
    return sha256(repr((key[0], labels)).encode()).hexdigest()[:16]


@dataclass(frozen=True, slots=True)
class AlertSettings:
    """The configuration's `alerts`; paths are absolute. Without any of them nobody is told."""

    mail: tuple[str, ...] = ()
    command: tuple[str, ...] = ()
    url: str | None = None
    headers_file: str | None = None
