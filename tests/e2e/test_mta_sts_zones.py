"""MTA-STS records of hosted zones, as a secondary receives them across reloads and a restart."""

import subprocess

import pytest
from support.machines.ports import free_port
from support.machines.programs import require_program
from support.servers.serving import rrdns, serving

CONFIGURATION = """\
server: {{listen: "127.0.0.1:{port}", http: null, control: c.sock, state_directory: state}}
health: {{check: none}}
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones:
  example.com:
    nameservers: {{ns1: 198.51.100.53, ns2: 203.0.113.53}}
    hosts: {{mx1: {{role: primary}}, mx2: {{role: primary}}}}
profiles:
  default:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: [10 mx1.example.com, 20 mx2.example.com]
    mta_sts: {{mode: enforce}}
    overlay: [mx, records]
    dnssec: {signed}
domains: [{{zone_files: "*.zone"}}]
transfers: {{secondaries: [{{network: 127.0.0.1/32}}]}}
"""
ZONE = """\
$ORIGIN shop.test.
$TTL 300
@ SOA ns1.example.com. hostmaster 1 7200 900 1209600 60
@ NS ns1.example.com.
@ MX 10 mail.provider.test.
_mta-sts TXT "v=STSv1; id=1"
mta-sts A 192.0.2.80
"""
OURS = {("_mta-sts.shop.test.", "CNAME"), ("mta-sts.shop.test.", "CNAME")}
OWNERS = {("_mta-sts.shop.test.", "TXT"), ("mta-sts.shop.test.", "A")}


@pytest.mark.parametrize("signed", ["false", "true"])
def test_the_policy_follows_the_mx(tmp_path, signed):
    dig, port, path = require_program("dig"), free_port(), tmp_path / "rrdns.yaml"
    text = CONFIGURATION.format(port=port, signed=signed)
    path.write_text(text)
    (tmp_path / "state").mkdir()
    (tmp_path / "shop.test.zone").write_text(ZONE)

    def transferred():
        command = [dig, "@127.0.0.1", "-p", str(port), "+noall", "+answer", "shop.test", "AXFR"]
        lines = subprocess.check_output(command, text=True, timeout=60).splitlines()
        records = {(words[0], words[3]) for words in map(str.split, lines)}
        return {
            each for each in records if "mta-sts" in each[0] and each[1] not in ("RRSIG", "NSEC")
        }

    def reload(new_text):
        path.write_text(new_text)
        done = rrdns("-c", str(path), "reload")
        assert done.returncode == 0, done.stderr
        return done.stderr

    with serving(path):
        assert transferred() == OURS
        assert "no longer exist" not in reload(text.replace("[mx, records]", "[records]"))
        assert transferred() == OWNERS
        reload(text)
    with serving(path) as server:
        assert transferred() == OURS
        warning = "warning: default._mta-sts.example.com., default.mta-sts.example.com. no longer"
        assert warning in reload(text.replace("    mta_sts: {mode: enforce}\n", ""))
        server.wait_for_output(warning)
        assert transferred() == OWNERS
