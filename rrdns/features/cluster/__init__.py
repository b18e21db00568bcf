"""Servers that vote on health and share overrides through etcd (`cluster`).

Each server publishes the results of its own health checks as votes, and builds its DNS answers from
the votes of all members. `ClusterMember.decide` stands between the local assessments and selection.
Overrides are shared through `OperatorOverrides.share`. Without etcd, a server falls back on its own
health checks.
"""

from typing import TYPE_CHECKING

from rrdns.features import Handle

if TYPE_CHECKING:
    from rrdns.features.cluster.service import ClusterMember

COMPONENT: Handle[ClusterMember] = Handle("cluster")
