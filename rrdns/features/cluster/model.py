"""The settings of a cluster."""

from dataclasses import dataclass
from typing import Final

from rrdns.model.extras import not_installed
from rrdns.model.settings import Section

# How many down votes of cluster members remove an address from DNS: any, majority, all, or a
# number.
Quorum = str | int
ANY: Final = "any"
MAJORITY: Final = "majority"
ALL: Final = "all"

CLIENT_MISSING: Final = not_installed("the etcd client", "etcd")


@dataclass(frozen=True, slots=True)
class EtcdSettings:
    """The configuration's `cluster.etcd`; paths are absolute, endpoints are URLs."""

    endpoints: tuple[str, ...]
    ca: str | None = None
    certificate: str | None = None
    key: str | None = None
    username: str | None = None
    password_file: str | None = None


@dataclass(frozen=True, slots=True)
class ClusterSettings:
    """The section `cluster`; `name` defaults to the machine's host name.

    `sends_alerts` is true if this server has a notification channel for alerts.
    """

    etcd: EtcdSettings
    prefix: str = "/rrdns"
    name: str | None = None
    quorum: Quorum = MAJORITY
    lease_seconds: int = 10
    sends_alerts: bool = False


CLUSTER = Section[ClusterSettings | None]("cluster", None)
