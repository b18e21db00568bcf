"""The cluster's section of the status JSON, and its metrics."""

from collections.abc import Callable
from typing import Any

from rrdns.web.metric_family import TARGET, Family, Rows, Scrape
from rrdns.web.view import Cluster


def document(cluster: Cluster | None) -> dict[str, Any]:
    """Return the cluster's keys of the status JSON; empty if the server is in no cluster."""
    if cluster is None:
        return {}
    members = [
        {"name": name, "since": since, "version": version}
        for name, (since, version, _) in sorted(cluster.members.items())
    ]
    return {
        "cluster": {
            "name": cluster.name,
            "connected": cluster.connected,
            "alone": cluster.alone_since is not None,
            "alone_since": cluster.alone_since,
            "quorum": cluster.quorum,
            "members": members,
            "troubles": list(cluster.troubles()),
        }
    }


def _cluster_gauge(value: Callable[[Cluster], float]) -> Callable[[Scrape], Rows]:
    def rows(scrape: Scrape) -> Rows:
        if scrape.view.cluster is not None:
            yield (), value(scrape.view.cluster)

    return rows


def _cluster_votes(scrape: Scrape) -> Rows:
    if scrape.view.cluster is not None:
        for use in scrape.uses:
            cast = list(scrape.view.cluster.votes_on(use.target).values())
            for vote in ("up", "down"):
                yield (*use.labels, vote), cast.count(vote)


def _cluster_disagreement(scrape: Scrape) -> Rows:
    if scrape.view.cluster is not None:
        from rrdns.features.cluster.quorum import disagreement

        ballots = scrape.view.cluster.votes.values()
        for use in scrape.uses:
            yield use.labels, disagreement(use.target.key, ballots)


FAMILIES = (
    Family("rrdns_cluster_connected", "gauge", "Whether etcd accepts this server's votes.",
           (), _cluster_gauge(lambda one: one.connected and one.alone_since is None)),
    Family("rrdns_cluster_members", "gauge", "Live members of the cluster.",
           (), _cluster_gauge(lambda cluster: len(cluster.members))),
    Family("rrdns_cluster_votes", "gauge",
           "Number of cluster members that vote an address up or down.",
           (*TARGET, "vote"), _cluster_votes),
    Family("rrdns_cluster_disagreement", "gauge",
           "1 while some servers see an address up and others see it down.",
           TARGET, _cluster_disagreement),
)  # fmt: skip
