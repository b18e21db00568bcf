"""Tests which NS addresses are taken for a second address of a known server."""

import pytest

from rrdns.config.files.loader import load
from rrdns.features.dnssec.peer_key_lookup import peer_key_query
from rrdns.model.names import from_text

TWO = "ns1: 127.0.1.1, ns2: 127.0.1.2"


@pytest.mark.parametrize(
    ("nameservers", "more", "aliases"),
    [
        ("ns1: 127.0.1.1", "", {"127.0.1.1"}),
        ("ns1: 127.0.1.1, ns2: 127.0.1.1", "", {"127.0.1.1"}),
        (TWO, "peers: {servers: [127.0.1.2]}", {"127.0.1.1"}),
        (TWO, "peers: {servers: [127.0.0.8, 127.0.0.9]}", {"127.0.1.1", "127.0.1.2"}),
        (TWO, "transfers: {secondaries: [{address: 127.0.1.2}]}", {"127.0.1.1"}),
        ("ns1: 127.0.0.8, ns2: [127.0.1.2, '::1']", "", {"::1"}),
        # In the other cases, a silent address may be a server that nothing else stands for.
        (TWO, "", set()),
        ("ns1: 127.0.0.8, ns2: 127.0.1.2", "", set()),
        ("ns1: 127.0.0.8, ns2: '::1'", "", set()),
        ("ns1.example.net.: [], ns2: 127.0.1.2", "", set()),
        ("ns1: 127.0.1.1", "transfers: {secondaries: [{address: 127.0.1.1}]}", set()),
    ],
)
def test_aliases(tmp_path, nameservers, more, aliases):
    path = tmp_path / "rrdns.yaml"
    path.write_text(f"""\
server: {{listen: "127.0.0.8:53", state_directory: null}}
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones: {{example.com: {{nameservers: {{{nameservers}}}}}}}
{more}
""")
    query = peer_key_query(load(path).config, from_text("example.com."))
    assert {each.address for each in query.aliases} == aliases
