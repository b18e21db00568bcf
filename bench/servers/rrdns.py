"""Configures rrdns for the benchmark, with either of its executors."""

import importlib.util
import sys
from functools import partial
from pathlib import Path
from typing import Any

from bench.servers.world import PREFERENCES, PRIMARIES, SECONDARIES, Job, Server

NATIVE, PYTHON, BASELINE = "rrdns", "rrdns-python", "baseline"
_EXTENSIONS = ("rrdns.executor._native", "rrdns.server._loop")
NO_PROBES = "check: none"


def executable() -> str:
    """Return the path of the `rrdns` command that is installed beside this Python."""
    return str(Path(sys.executable).with_name("rrdns"))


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
    health: str = NO_PROBES,
    nodes: str | None = None,
    hosts: str = "",
    profiles: str = "",
    domains: str = "",
    state: str = "null",
    dnssec: bool = False,
) -> list[str]:
    """Write rrdns's configuration, and return its command line.

    `health` is the content of that mapping, without braces, and `state` is the state directory.
    `nodes` replaces the default nodes. `hosts`, `profiles` and `domains` are additional YAML lines.
    With `dnssec`, the zone and the domains are signed.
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
  http: null
  control: {job.directory}/rrdns.sock
  state_directory: {state}
  udp_workers: {job.workers}
  executor: {executor}
limits: {{responses_per_second: 0}}
health: {{{health}}}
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
    return [program, "-c", str(job.directory / "rrdns.yaml"), "serve"]


def variant(name: str, executor: str, *, answers: bool = True, **settings: Any) -> Server:
    """Return rrdns as a named `Server`; `settings` are passed to `write`.

    Set `answers` to false if the settings make its answers differ from the other servers'.
    """

    def find() -> str | None:
        return executable() if executor == "python" or native_is_built() else None

    return Server(name, find, partial(write, executor=executor, **settings), answers)
