"""The DNS servers whose failover is compared, with default and with tuned health checks."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import yaml

from bench.failover.events import PORT
from bench.servers.powerdns import ifportup, settings
from bench.servers.rrdns import BASELINE, executable
from bench.servers.world import ZONE, installed

# The addresses of each host, by the first label of its name.
Hosts = Mapping[str, Sequence[str]]


@dataclass(frozen=True, slots=True)
class Contestant:
    """A DNS server with its settings; `write` creates its files and returns its command line.

    The intervals say how often it checks a node, and how often it sends MAIL FROM, if at all.
    """

    name: str
    settings: str
    find: Callable[[], str | None]
    write: Callable[[str, Path, int, Hosts], list[str]]
    interval_seconds: float
    transaction_seconds: float | None = None


def write_rrdns(
    program: str, directory: Path, port: int, hosts: Hosts, **health: object
) -> list[str]:
    """Configure rrdns with a role for each host; `health` overrides its default checks."""
    roles: dict[str, dict[str, str]] = {}
    for host, addresses in hosts.items():
        for address in addresses:
            roles.setdefault(address, {})[host] = address
    nodes = {f"node{number}": own for number, own in enumerate(roles.values())}
    by_role = {host: {"role": host, "max_answers": len(own)} for host, own in hosts.items()}
    return rrdns_command(program, directory, port, health=health, nodes=nodes, hosts=by_role)


def rrdns_command(
    program: str, directory: Path, port: int, *, health: object, nodes: object, hosts: object
) -> list[str]:
    """Write a configuration with these sections; return the command that serves it."""
    configuration = {
        "server": {
            "listen": [f"127.0.0.1:{port}"],
            "http": None,
            "control": f"{directory}/rrdns.sock",
            "state_directory": None,
        },
        "health": health,
        "nodes": nodes,
        "zones": {"example.com": {"nameservers": {"ns1": ["127.0.0.1"]}, "hosts": hosts}},
    }
    (directory / "rrdns.yaml").write_text(yaml.safe_dump(configuration))
    return [program, "-c", str(directory / "rrdns.yaml"), "serve"]


def write_gdnsd(
    program: str, directory: Path, port: int, hosts: Hosts, thresholds: str = ""
) -> list[str]:
    """Configure gdnsd with its tcp_connect check; `thresholds` adds settings to that check."""
    (directory / "zones").mkdir()
    resources = "".join(
        f"    {host} => {{ service_types => smtp, "
        + ", ".join(f"n{number} => {address}" for number, address in enumerate(own, 1))
        + " }\n"
        for host, own in hosts.items()
    )
    (directory / "config").write_text(f"""\
options => {{
  listen => 127.0.0.1:{port}
  run_dir => {directory}
  state_dir => {directory}
}}
service_types => {{ smtp => {{ plugin => tcp_connect, port => {PORT}{thresholds} }} }}
plugins => {{
  multifo => {{
{resources}  }}
}}
""")
    names = "".join(f"{host} 60 DYNA multifo!{host}\n" for host in hosts)
    (directory / "zones/example.com").write_text(ZONE + names)
    return [program, "-c", str(directory), "start"]


def write_powerdns(
    program: str,
    directory: Path,
    port: int,
    hosts: Hosts,
    interval_seconds: int = 5,
    timeout_seconds: int = 2,
) -> list[str]:
    """Configure PowerDNS with LUA records (ifportup); the times default to PowerDNS's own."""
    names = "".join(
        f'{host} 60 LUA A "{ifportup(own, PORT, timeout_seconds)}"\n' for host, own in hosts.items()
    )
    zone = directory / "example.com.zone"
    zone.write_text(ZONE + names)
    (directory / "named.conf").write_text(
        f'zone "example.com" {{ type master; file "{zone}"; }};\n'
    )
    interval = f"lua-health-checks-interval={interval_seconds}\n"
    (directory / "pdns.conf").write_text(settings(directory, port, 1, interval))
    return [program, f"--config-dir={directory}"]


def _rrdns(name: str, find: Callable[[], str | None]) -> list[Contestant]:
    defaults = Contestant(
        name,
        "defaults (EHLO every 3 s, connect timeout 2 s, a second failure 0.5 s later removes the"
        " node; a transaction every 30 s)",
        find,
        write_rrdns,
        interval_seconds=3,
        transaction_seconds=30,
    )
    tuned = (
        replace(
            defaults,
            name=f"{name}, {seconds} s",
            settings=f"`interval: {seconds}s`, `connect_timeout: 1s`, `fall: 1`, `rise: 1`",
            write=partial(write_rrdns, interval=seconds, connect_timeout=1, fall=1, rise=1),
            interval_seconds=seconds,
        )
        for seconds in (2, 1)
    )
    return [defaults, *tuned]


_GDNSD_TUNED = ", interval => 2, timeout => 1, down_thresh => 1, up_thresh => 1"
_OTHERS = (
    Contestant(
        "gdnsd",
        "defaults (`tcp_connect` every 10 s, timeout 5 s, ten failures remove the node)",
        installed("gdnsd"),
        write_gdnsd,
        interval_seconds=10,
    ),
    Contestant(
        "gdnsd, 2 s",
        "`interval` 2 (its minimum); `timeout`, `down_thresh` and `up_thresh` 1",
        installed("gdnsd"),
        partial(write_gdnsd, thresholds=_GDNSD_TUNED),
        interval_seconds=2,
    ),
    Contestant(
        "PowerDNS",
        "defaults (`ifportup` every 5 s, timeout 2 s, one failure removes the node)",
        installed("pdns_server"),
        write_powerdns,
        interval_seconds=5,
    ),
    Contestant(
        "PowerDNS, 1 s",
        "`lua-health-checks-interval=1`, and a `timeout` of 1",
        installed("pdns_server"),
        partial(write_powerdns, interval_seconds=1, timeout_seconds=1),
        interval_seconds=1,
    ),
)


def contestants(baseline: str | None = None) -> list[Contestant]:
    """Return each server with its defaults and tuned; `baseline` is another rrdns executable.

    Servers whose names end alike, such as in ", 1 s", have equal settings.
    """
    other_build = [] if baseline is None else _rrdns(BASELINE, lambda: baseline)
    return [*_rrdns("rrdns", executable), *other_build, *_OTHERS]
