"""Warns about node weights that have no effect on the distribution of mail."""

from collections.abc import Sequence

from rrdns.config.report import Place, Report
from rrdns.model.abridged import abridged
from rrdns.model.hosts import Host, Node, Policy
from rrdns.model.names import to_text

_SHOWN = 3


def check_weights(report: Report, nodes: Sequence[Node], hosts: Sequence[Host]) -> None:
    """Warn if a host's policy ignores weights, or uses them only to order its addresses."""
    ordering = [host for host in hosts if host.policy == Policy.WEIGHTED and host.max_answers > 1]
    if ordering:
        message = (
            f"{_names(ordering)}: `policy: weighted` changes only the order of the addresses, which"
            " resolvers and senders ignore; set `policy: proportional` or `max_answers: 1`"
        )
        report.warning(_place_of_weights(report, nodes), message)
    steered = {
        member.node
        for host in hosts
        if host.policy in (Policy.WEIGHTED, Policy.PROPORTIONAL)
        for member in host.members
    }
    ignoring = [
        host
        for host in hosts
        if len({member.weight for member in host.members}) > 1
        and any(member.node not in steered for member in host.members)
    ]
    if ignoring:
        message = (
            f"{_names(ignoring)}: weights have no effect with `policy: {ignoring[0].policy}`; set"
            " `policy: proportional`"
        )
        report.warning(_place_of_weights(report, nodes), message)


def _names(hosts: Sequence[Host]) -> str:
    return abridged([to_text(host.name) for host in hosts], _SHOWN)


def _place_of_weights(report: Report, nodes: Sequence[Node]) -> Place:
    name = next((node.name for node in nodes if node.weight != 1), None)
    return report.at("nodes") if name is None else report.at("nodes", name, "weight")
