"""Guesses which names in imported zones are MX hosts whose addresses should become nodes."""

import re
from collections.abc import Sequence

from rrdns.config.import_zone import ImportedZone
from rrdns.model.names import Name
from rrdns.model.rrtypes import AAAA, MX, A

# Matches a wire-format name whose first label suggests a mail host, such as mx1 or smtp.
_LIKE_MX = re.compile(rb".(?:mx|mail|smtp|mta|relay|filter|inbound|spam)[0-9-]*[^a-z]", re.DOTALL)


def has_several(zones: Sequence[ImportedZone], host: Name) -> bool:
    """Return whether a name qualifies as an MX host and has several A or several AAAA records."""
    return any(
        zone.may_be_host(host)
        and any(
            len(zone.rrsets[host][each].rdatas) > 1
            for each in (A, AAAA)
            if each in zone.rrsets[host]
        )
        for zone in zones
    )


def chosen_hosts(zones: Sequence[ImportedZone]) -> list[Name]:
    """Return the names whose addresses most likely belong to filtering nodes.

    Normally these are the MX exchanges. But a provider's own mail may go to a single server, while
    its customers use other hosts. So if no exchange has several addresses, the result is the names
    that look like MX hosts (such as mx1) and do have several addresses, if there are any.
    """
    exchanges = mail_hosts(zones)
    if any(has_several(zones, host) for host in exchanges):
        return exchanges
    names = (name for zone in zones for name in zone.rrsets if _LIKE_MX.match(name))
    return [name for name in dict.fromkeys(names) if has_several(zones, name)] or exchanges


def unchecked_hosts(zones: Sequence[ImportedZone], hosts: Sequence[Name]) -> list[Name]:
    """Return the names outside `hosts` that are MX exchanges or have several addresses."""
    names = dict.fromkeys((*mail_hosts(zones), *(name for zone in zones for name in zone.rrsets)))
    exchanges = set(mail_hosts(zones)).difference(hosts)
    return [
        name
        for name in names
        if name in exchanges or (name not in hosts and has_several(zones, name))
    ]


def mail_hosts(zones: Sequence[ImportedZone]) -> list[Name]:
    """Return the MX exchanges that have addresses in one of the zones, in order of preference."""
    records = sorted(
        {
            (int.from_bytes(rdata[:2], "big"), rdata[2:].lower())
            for zone in zones
            for types in zone.rrsets.values()
            for rdata in (types[MX].rdatas if MX in types else ())
        }
    )
    exchanges = dict.fromkeys(exchange for _, exchange in records)
    return [name for name in exchanges if any(zone.may_be_host(name) for zone in zones)]
