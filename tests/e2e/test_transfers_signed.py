"""The verifiers of BIND and ldns accept every transferred signed zone, including child zones."""

import subprocess
from pathlib import Path

from support.machines.ports import free_port
from support.machines.programs import require_program
from support.servers.serving import serving

CONFIGURATION = """\
server: {{listen: ["127.0.0.1:{port}"], http: null, control: c.sock, state_directory: .}}
health: {{check: none}}
nodes: {{server1: {{primary: 127.0.0.11}}, server2: {{primary: "::1"}}}}
zones:
  example.com:
    dnssec: true
    nameservers: {{ns1: 127.0.0.1, ns2: 127.0.0.2}}
    hosts: {{mx1: {{role: primary}}, mx2: {{role: primary}}}}
    records:
      www: {{type: A, value: 192.0.2.80}}
      "*.wild": {{type: TXT, value: anything}}
      deep.below.nothing: {{type: CNAME, value: www}}
      cut: {{type: NS, values: [ns1.cut, ns.other.test]}}
      ns1.cut: {{type: A, value: 192.0.2.81}}
profiles:
  default:
    dnssec: true
    nameservers: [ns1.example.com., ns2.example.com.]
    mx: ["10 mx1.example.com.", "20 mx2.example.com."]
domains: [{{names: [customer.test, sub.example.com]}}, {{zone_files: "customers/*.zone"}}]
transfers: {{secondaries: [{{address: 127.0.0.1, notify: false}}]}}
"""
# A zone that its owner has signed. Those signatures do not cover the MX records from the profile.
OWNERS = """\
$TTL 3600
@ SOA ns.panel.test. host.panel.test. 7 3600 900 1209600 60
@ NS ns.panel.test.
@ MX 10 mail
@ RRSIG MX 13 2 3600 20300101000000 20200101000000 4711 shop.test. AAAA
@ DNSKEY 257 3 13 AAAA
@ NSEC www A NS SOA MX RRSIG NSEC DNSKEY
*.wild A 192.0.2.80
www CNAME x.wild
sub NS ns.sub
ns.sub A 192.0.2.53
"""


def test_every_transferred_zone_is_signed_whole(tmp_path: Path) -> None:
    dig, verify = require_program("dig"), require_program("dnssec-verify")
    ldns = require_program("ldns-verify-zone")
    path, port = tmp_path / "rrdns.yaml", free_port()
    path.write_text(CONFIGURATION.format(port=port))
    (tmp_path / "customers").mkdir()
    (tmp_path / "customers/shop.test.zone").write_text(OWNERS)
    with serving(path):
        for zone in ("example.com", "customer.test", "sub.example.com", "shop.test"):
            options = ["-p", str(port), "+noall", "+answer", "+onesoa"]
            command = [dig, "@127.0.0.1", zone, "AXFR", *options]
            text = subprocess.run(command, capture_output=True, text=True, check=True).stdout
            file = tmp_path / f"{zone}.zone"
            file.write_text(text)
            # One key signs everything, so -z accepts it as both KSK and ZSK.
            command = [verify, "-z", "-o", zone, str(file)]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            assert done.returncode == 0, done.stdout + done.stderr
            assert "Zone fully signed" in done.stdout + done.stderr
            subprocess.run([ldns, str(file)], check=True, stdout=subprocess.DEVNULL)
    assert "MX\t10 mx1.example.com." in text
