"""Expands `delegated` into `zones`: one zone for each host, with the host at its apex."""

from rrdns.config.report import Report
from rrdns.config.schema import DelegatedHostModel, DelegatedModel, RootModel, ZoneModel
from rrdns.config.short_forms import DEFAULT_ROLE
from rrdns.model.names import to_text


def with_delegated_zones(report: Report, root: RootModel) -> RootModel:
    """Return the configuration with the hosts of `delegated` added to its `zones`."""
    if root.delegated is None:
        return root
    zones = dict(root.zones)
    for name, host in root.delegated.hosts.items():
        if name in zones:
            message = f"{name} is also defined under `zones`: keep one of the two"
        elif "." not in name.removesuffix("."):
            message = f"{name!r} is not a full host name, such as mx1.example.com"
        else:
            zones[name] = _zone(root.delegated, name, host)
            continue
        report.error(report.at_key(*report.written.delegated_hosts[name]), message)
    return root.model_copy(update={"zones": zones})


def _zone(delegated: DelegatedModel, name: str, host: DelegatedHostModel) -> ZoneModel:
    if host.role is None and host.addresses is None:
        host = host.model_copy(update={"role": [DEFAULT_ROLE]})
    soa, parent = delegated.soa, name.removesuffix(".").partition(".")[2]
    if soa.rname is None and "." in parent:
        # The usual default would be hostmaster@mx1.example.com, which is rarely a real mailbox.
        soa = soa.model_copy(update={"rname": f"hostmaster@{parent}"})
    return ZoneModel(
        nameservers={to_text(server): [] for server in delegated.nameservers},
        soa=soa,
        ttl=delegated.ttl,
        dnssec=delegated.dnssec,
        hosts={"": host},
        records=host.records,
    )
