"""Configures rrdns for the benchmark, with either of its executors."""

import importlib.util
import sys
from collections.abc import Callable
from typing import Any

from bench.servers.world import PREFERENCES, PRIMARIES, SECONDARIES, Job, Server

NATIVE, PYTHON = "rrdns", "rrdns-python"
_EXTENSIONS = ("rrdns.executor._native", "rrdns.server._loop")
NO_LIMIT = "responses_per_second: 0"
NO_PROBES = "check: none"


def native_is_built() -> bool:
    """Return whether both compiled modules can be imported."""
    try:
        return all(importlib.util.find_spec(name) for name in _EXTENSIONS)
    except ModuleNotFoundError:
        return False


def write(
    program: str,
    job: Job,
    *,
    executor: str,
    http: str = "null",
    limits: str = NO_LIMIT,
    health: str = NO_PROBES,
    nodes: str | None = None,
    hosts: str = "",
    profiles: str = "",
    domains: str = "",
    state: str = "null",
    audit: str = "{}",
    dnssec: bool = False,
    transfers: str = "{}",
) -> list[str]:
    """Write rrdns's configuration, and return its command line.

    `http`, `audit` and `transfers` are the YAML values of those keys, and `state` is the state
    directory. `limits` and `health` are the contents of those mappings, without braces. `nodes`
    replaces the default nodes. `hosts`, `profiles` and `domains` are additional YAML lines. With
    `dnssec`, the zone and the domains are signed.
    """
    signed = str(dnssec).lower()
    if nodes is None:
        pairs = zip(PRIMARIES, SECONDARIES, strict=True)
        nodes = "".join(
            f"  server{number}: {{primary: {primary}, secondary: {secondary}}}\n"
            for number, (primary, secondary) in enumerate(pairs, 1)
        )
    mx = ", ".join(f'"{number} {host}.example.com."' for host, number in PREFERENCES.items())
    names = job.domains if job.zones is None else ()
    (job.directory / "domains.txt").write_text("".join(f"{name}\n" for name in names))
    if job.zones is not None:
        domains += f'  - {{profile: default, zone_files: "{job.zones}/*.zone"}}\n'
    (job.directory / "rrdns.yaml").write_text(f"""\
server:
  listen: ["127.0.0.1:{job.port}"]
  http: {http}
  control: {job.directory}/rrdns.sock
  state_directory: {state}
  udp_workers: {job.workers}
  executor: {executor}
limits: {{{limits}}}
health: {{{health}}}
audit: {audit}
transfers: {transfers}
nodes:
{nodes}zones:
  example.com:
    dnssec: {signed}
    nameservers: {{ns1: [127.0.0.1]}}
    records:
      away: {{type: NS, values: [ns1.elsewhere.test.]}}
    hosts:
      mx1: {{role: primary}}
      mx2: {{role: secondary}}
      mx3: {{role: secondary}}
      mx4: {{role: secondary}}
{hosts}profiles:
  default: {{dnssec: {signed}, nameservers: [ns1.example.com.], mx: [{mx}]}}
{profiles}domains:
  - {{profile: default, file: domains.txt}}
{domains}""")
    return [program, "-m", "rrdns", "-c", str(job.directory / "rrdns.yaml"), "serve"]


def variant(name: str, executor: str, *, answers: bool = True, **settings: Any) -> Server:
    """Return rrdns as a named `Server`; `settings` are passed to `write`.

    Set `answers` to false if the settings make its answers differ from the other servers'.
    """

    def find() -> str | None:
        return sys.executable if executor == "python" or native_is_built() else None

    write_variant: Callable[[str, Job], list[str]] = lambda program, job: write(  # noqa: E731
        program, job, executor=executor, **settings
    )
    return Server(name, find, write_variant, answers)
