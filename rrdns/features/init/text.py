"""Writes the output of `rrdns init`: a short-form configuration, and DNS change instructions."""

from collections.abc import Iterable, Iterator

from rrdns.features.init import plan
from rrdns.features.init.model import Survey
from rrdns.model.names import Name, to_text
from rrdns.model.settings import Endpoint

TTL_SECONDS = 3600


def configuration(survey: Survey, resolver: Endpoint | None) -> str:
    """Return the configuration file; `resolver` is the one to monitor the delegation with."""
    domain = _bare(survey.hosts[0].parent)
    monitor = "true" if resolver is None else f'{{resolver: "{resolver}"}}'
    lines = [
        "# Use this same file on all name servers. docs/go-live.md has the next steps.",
        "",
        "# Every host returns all healthy nodes.",
        "nodes:",
        *_nodes(survey),
        "",
        "delegated:",
        f"  nameservers: {_list(_bare(server.name) for server in survey.nameservers)}",
        *_hosts(survey),
        "",
        "# The addresses of all name servers. With a shared secret, a drain reaches all of them:",
        "#   (umask 027; openssl rand -base64 32 > peers.key; chgrp rrdns peers.key)",
        *_peers(survey),
        "",
        "# Alert if the parent zone no longer delegates the hosts to these name servers.",
        f"monitor_delegation: {monitor}",
        "",
        "# CHANGE: enable notifications. The file has one Apprise URL per line (docs/alerts.md).",
        "# alerts: {apprise_file: notify.urls}",
        "",
        "# By default the transaction check stops after MAIL FROM, and misses a node that passes",
        "# mail unfiltered. Prepare a recipient (docs/filter-nodes.md), then enable:",
        f"# health: {{transaction: {{recipient: probe@check.{domain}, samples: [gtube, eicar]}}}}",
    ]
    return "\n".join(lines) + "\n"


def _nodes(survey: Survey) -> Iterator[str]:
    for number, addresses in enumerate(plan.nodes(survey.hosts), 1):
        value = _quoted(addresses[0]) if len(addresses) == 1 else _list(addresses)
        names = [_bare(host.name) for host in survey.hosts if addresses[0] in host.addresses]
        yield f"  filter{number}: {value}   # was behind {', '.join(names)}"


def _hosts(survey: Survey) -> Iterator[str]:
    if not any(host.texts or host.hidden for host in survey.hosts):
        yield f"  hosts: {_list(_bare(host.name) for host in survey.hosts)}"
        return
    yield "  hosts:"
    for host in survey.hosts:
        values = ", ".join(f'"{text}"' for text in plan.copied_texts(host))
        records = f'records: {{"": {{type: TXT, values: [{values}]}}}}' if values else ""
        yield f"    {_bare(host.name)}: {{{records}}}"


def _peers(survey: Survey) -> Iterator[str]:
    if all(server.addresses for server in survey.nameservers):
        yield "peers:"
        yield f"  servers: {_list(server.addresses[0] for server in survey.nameservers)}"
        yield "  # secret_file: peers.key"
    else:
        yield "# peers: {servers: [198.51.100.53, 203.0.113.53], secret_file: peers.key}   # CHANGE"


def instructions(survey: Survey) -> str:
    """Return the changes for the parent zone, with each record as a line of a zone file."""
    changes = plan.changes(survey)
    parents = " and ".join(dict.fromkeys(_bare(host.parent) for host in survey.hosts))
    lines = [f"Once rrdns answers on all name servers, edit {parents}. Keep the MX records."]
    lines += ["", "Remove:"]
    lines += [f"  {name} IN {rrtype} {value}" for name, rrtype, value in changes.remove]
    lines += ["", "Add:"]
    lines += [
        f"  ; {to_text(server.name)} {TTL_SECONDS} IN A <its address>"
        for server in survey.nameservers
        if not server.addresses
    ]
    lines += [f"  {name} {TTL_SECONDS} IN {rrtype} {value}" for name, rrtype, value in changes.add]
    lines += ["", "Then run: rrdns doctor"]
    return "\n".join(lines)


def _bare(name: Name) -> str:
    return to_text(name).removesuffix(".")


def _quoted(value: str) -> str:
    return f'"{value}"' if ":" in value else value


def _list(values: Iterable[str]) -> str:
    return f"[{', '.join(map(_quoted, values))}]"
