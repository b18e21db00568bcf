"""Value types for alerts: the key that identifies an alert, and the notification settings."""

from dataclasses import dataclass
from hashlib import sha256

from rrdns.model.settings import Section

Labels = frozenset[tuple[str, str]]
# Identifies an alert: the name of its rule, and the labels of its series.
Key = tuple[str, Labels]

# By default, an alert that still fires is sent again after this time.
REPEAT_SECONDS = 86_400.0

# Labels that identify the reporting server, and so differ within a cluster.
_OWN_LABELS = frozenset({"job", "instance"})


def common_name(key: Key) -> str:
    """Return a name for an alert that is the same on all servers of a cluster."""
    labels = sorted(pair for pair in key[1] if pair[0] not in _OWN_LABELS)
    return sha256(repr((key[0], labels)).encode()).hexdigest()[:16]


def with_instance(key: Key, instance: str) -> Key:
    """Return an alert's key with its label `instance` replaced."""
    rule, labels = key
    return rule, frozenset(
        (name, instance if name == "instance" else text) for name, text in labels
    )


@dataclass(frozen=True, slots=True)
class AlertSettings:
    """The section `alerts`, with absolute paths. Without a channel no notification is sent."""

    mail: tuple[str, ...] = ()
    command: tuple[str, ...] = ()
    url: str | None = None
    headers_file: str | None = None
    url_file: str | None = None
    apprise_file: str | None = None
    repeat_seconds: float | None = REPEAT_SECONDS

    @property
    def secret_files(self) -> list[str]:
        """The configured files, such as those with secret URLs, that are read on every send."""
        return [file for file in (self.headers_file, self.url_file, self.apprise_file) if file]


ALERTS = Section("alerts", AlertSettings())
