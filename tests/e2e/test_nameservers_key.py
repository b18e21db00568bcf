"""A real server whose zones leave out `nameservers`, or spell them with capitals."""

import json
from contextlib import contextmanager

import pytest
from support.machines.netns import namespace
from support.servers.serving import rrdns, serving
from support.wire.asking import Dig

# Only a server on port 53 asks the zone's other name servers for ACME challenges.
COMMON = """\
server: {listen: ["127.0.0.1:53"], http: null, control: control.sock, state_directory: state}
health: {check: none}
nodes: {filter1: 192.0.2.11, filter2: 192.0.2.21}
"""


@contextmanager
def server(directory, text):
    """Yield a function that runs a command, and one that sends a query."""
    path = directory / "rrdns.yaml"
    path.write_text(COMMON + text)
    with namespace() as inside, serving(path, prefix=inside.command()):
        yield (
            lambda *words: rrdns("-c", str(path), *words, prefix=inside.command()),
            Dig("127.0.0.1", prefix=inside.command()),
        )


@pytest.mark.parametrize("records", ["", '"@": {type: TXT, value: text}'])
def test_commands_work_with_a_zone_without_name_servers(tmp_path, records):
    text = f"""\
monitor_delegation: {{resolver: 127.0.0.1}}
zones:
  example.com: {{hosts: {{mx1: {{role: primary}}}}, records: {{{records}}}}}
"""
    with server(tmp_path, text) as (run, _):
        for command in ("node drain filter1", "node undrain filter1", "acme mx1.example.com value"):
            done = run(*command.split())
            assert done.returncode == 0, (command, done.stderr)
        assert json.loads(run("doctor", "--json").stdout)["result"] == "findings"


@pytest.mark.parametrize(("at_apex", "at_cut"), [("NS1", "ns1"), ("ns1", "NS1")])
def test_a_subdomain_that_is_delegated_to_us_gets_its_mx(tmp_path, at_apex, at_cut):
    (tmp_path / "list").write_text("shop.example.com\n")
    text = f"""\
domains: [{{file: list}}]
profiles:
  default: {{nameservers: [ns1.example.com], mx: [10 mx1.example.com]}}
zones:
  example.com:
    nameservers: {{{at_apex}: 192.0.2.53}}
    hosts: {{mx1: {{role: primary}}}}
    records: {{shop: {{type: NS, value: {at_cut}.example.com.}}}}
"""
    with server(tmp_path, text) as (_, dig):
        assert dig("shop.example.com", "MX").values == ["10 mx1.example.com."]
