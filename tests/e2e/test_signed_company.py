"""Two name servers of one zone start signing, lose their keys, and end up sharing one key."""

import shutil
from contextlib import ExitStack
from pathlib import Path

from support.machines.netns import namespace
from support.servers.serving import rrdns, serving
from support.waiting import wait_until
from support.wire.asking import Dig

ADDRESSES = ("10.77.0.53", "10.77.0.54")
CONFIGURATION = """\
server: {{listen: ["{address}:53"], http: null, control: control.sock, state_directory: state}}
health: {{check: none}}
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones:
  example.com:
    dnssec: true
    nameservers: {{ns1: 10.77.0.53, ns2: 10.77.0.54}}
    hosts: {{mx1: {{role: primary}}}}
"""


def test_two_servers_end_with_one_key(tmp_path: Path) -> None:
    paths = [tmp_path / address / "rrdns.yaml" for address in ADDRESSES]
    for path, address in zip(paths, ADDRESSES, strict=True):
        (path.parent / "state").mkdir(parents=True)
        path.write_text(CONFIGURATION.format(address=address))
    with namespace(*ADDRESSES) as space, ExitStack() as stack:
        prefix = space.command()
        one, two = (Dig(address, 53, prefix) for address in ADDRESSES)
        stack.enter_context(serving(paths[0], prefix=prefix))
        with serving(paths[1], prefix=prefix):
            (key,) = one("example.com", "DNSKEY").values
            # The second server lacks the first one's key and returns SERVFAIL, because unsigned
            # answers would be bogus if the parent has a DS for that key.
            wait_until(lambda: two("example.com", "SOA").status == "SERVFAIL", 30, "no new key")
            said = rrdns("-c", str(paths[1]), "dnssec", "status").stdout
            assert "10.77.0.53 signs example.com with the key" in said
            assert not (paths[1].parent / "state" / "keys").exists()
            keys = [path.parent / "state" / "keys" for path in paths]
            shutil.copytree(*keys)
            done = rrdns("-c", str(paths[1]), "reload")
            assert "dnssec: signed: example.com (key " in done.stdout
            assert two("example.com", "DNSKEY").values == [key]
