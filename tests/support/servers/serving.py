"""A real `rrdns serve`, and SMTP nodes for it to watch."""

import os
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryFile

from support.machines.processes import Background, background
from support.servers.forking import RRDNS, SMTP_NODE, forked


def configuration(
    *,
    listen: Sequence[str],
    nodes: Mapping[str, str],
    directory: Path,
    http: str = "null",
    health: str = "check: none",
    limits: str = "",
    server: str = "",
) -> str:
    """Return a configuration: mx1 and mx2 over the nodes' primary addresses, and a domain.

    `server` holds extra lines for the `server` section, indented by two spaces.
    """
    listed = "".join(f"  {name}: {{primary: {address}}}\n" for name, address in nodes.items())
    places = ", ".join(f'"{place}"' for place in listen)
    return f"""\
server:
  listen: [{places}]
  http: {http}
  control: {directory}/control.sock
  state_directory: null
{server}limits: {{{limits}}}
health: {{{health}}}
nodes:
{listed}zones:
  example.com:
    nameservers: {{ns1: [198.51.100.53], ns2: [203.0.113.53]}}
    hosts:
      mx1: {{role: primary}}
      mx2: {{role: primary}}
    records:
      www: {{type: A, ttl: 300, values: [192.0.2.80]}}
profiles:
  default:
    nameservers: [ns1.example.com., ns2.example.com.]
    mx: ["10 mx1.example.com.", "20 mx2.example.com."]
domains:
  - {{profile: default, names: [customer.test]}}
"""


@contextmanager
def serving(
    path: Path,
    *,
    prefix: Sequence[str] = (),
    env: Mapping[str, str] | None = None,
    ready: str = "ready listen=",
) -> Iterator[Background]:
    """Run `rrdns serve` with a configuration until it says ready; stop it after the block."""
    command = [*prefix, *RRDNS, "-c", str(path), "serve"]
    with background(command, path.with_suffix(".log"), env) as server:
        # The ready marker must not match the word "already" in a configuration warning.
        server.wait_for_output(ready)
        yield server


def run(
    command: Sequence[str], env: Mapping[str, str] | None = None
) -> subprocess.CompletedProcess[str]:
    """Run a command line, in a fork if possible, and wait for it to exit."""
    with TemporaryFile("w+") as output, TemporaryFile("w+") as errors:
        running = forked(command, output, errors, env)
        if running is None:
            environment = {**os.environ, **(env or {})}
            return subprocess.run(
                command, capture_output=True, text=True, timeout=200, check=False, env=environment
            )
        status = running.wait(200)
        printed = [file.seek(0) or file.read() for file in (output, errors)]
    return subprocess.CompletedProcess(command, status, *printed)


def rrdns(*words: str, prefix: Sequence[str] = ()) -> subprocess.CompletedProcess[str]:
    """Run `rrdns` with the given arguments, and wait for it to exit."""
    return run([*prefix, *RRDNS, *words])


def complaints(done: subprocess.CompletedProcess[str]) -> list[str]:
    """Return a program's stderr lines, except the notice that the C extensions are not built."""
    return [line for line in done.stderr.splitlines() if line and "event=executor" not in line]


def start_node(places: Sequence[str], output: Path, prefix: Sequence[str] = ()) -> Background:
    """Start an SMTP node on the given ADDRESS:PORT endpoints, and wait until it listens."""
    node = Background([*prefix, *SMTP_NODE, *places], output)
    node.wait_for_output("serving")
    return node


@contextmanager
def nodes_at(
    places: Mapping[str, Sequence[str]], directory: Path, prefix: Sequence[str] = ()
) -> Iterator[dict[str, Background]]:
    """Run SMTP nodes by name; a test may kill one and put another in its place."""
    nodes: dict[str, Background] = {}
    try:
        for name, own in places.items():
            nodes[name] = start_node(own, directory / f"{name}.log", prefix)
        yield nodes
    finally:
        for node in nodes.values():
            node.kill()


def fetch(url: str) -> str:
    """Return the body of a URL; raises urllib's errors, an HTTPError with its body as a note."""
    try:
        with urllib.request.urlopen(url, timeout=20) as reply:
            text: str = reply.read().decode()
            return text
    except urllib.error.HTTPError as error:
        # The error holds the connection, and warns in some later test if nobody closes it.
        with error:
            error.add_note(error.read().decode())
        raise
