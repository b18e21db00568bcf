"""The default health checks compare the certificates of real Postfix nodes with `tlsa`."""

import json
import re

from support.machines.ports import free_port
from support.servers.serving import fetch, rrdns, serving
from support.smtp.postfix import HOST, postfix
from support.smtp.tls import issued
from support.waiting import DEADLINE_SECONDS, wait_until
from support.wire.asking import Dig

CONFIGURATION = """\
server:
  listen: ["127.0.0.1:{port}"]
  http: "127.0.0.1:{http}"
  control: control.sock
  state_directory: .
health: {{interval: 250ms, helo: probe.test}}
nodes:
  old: {{primary: 192.0.2.11, health: {{port: {old}, check_address: {{primary: 127.0.0.1}}}}}}
  new: {{primary: 192.0.2.21, health: {{port: {new}, check_address: {{primary: 127.0.0.1}}}}}}
zones:
  example.com:
    dnssec: true
    nameservers: {{ns1: 127.0.0.1}}
    hosts:
      mx1: {{role: primary, tlsa: [{{certificate: old.pem}}]}}
profiles:
  default: {{nameservers: [ns1.example.com.], mx: ["10 mx1.example.com."]}}
domains:
  - names: [customer.test]
"""
MISMATCH = re.compile(r'^rrdns_tlsa_state\{.*node="(\w+)".*state="mismatch"\} 1\.0$', re.MULTILINE)


def test_a_certificate_that_matches_no_record_is_reported_and_removes_no_node(tmp_path, port):
    path = tmp_path / "rrdns.yaml"
    certificates = {"old": issued(HOST), "new": issued(HOST, "renewed.example.com")}
    for name, certificate in certificates.items():
        certificate.cert_chain_pems[0].write_to_path(tmp_path / f"{name}.pem")

    def status():
        return rrdns("-c", str(path), "status", "--check").stdout

    with postfix(certificates["old"]) as old, postfix(certificates["new"]) as new:
        http = free_port()
        text = CONFIGURATION.format(port=port, http=http, old=old.plain, new=new.plain)
        path.write_text(text)
        with serving(path):
            warning = "certificate matches no TLSA record (see `rrdns tlsa`): new"
            wait_until(lambda: warning in status(), DEADLINE_SECONDS, "the warning")
            # A failing check would have removed the node long before this many handshakes.
            for node in (old, new):
                node.wait_for(8, "TLS connection established")
            assert MISMATCH.findall(fetch(f"http://127.0.0.1:{http}/metrics")) == ["new"]
            nodes = json.loads(fetch(f"http://127.0.0.1:{http}/api/v1/status"))["nodes"]
            assert [node["last"]["result"] for node in nodes] == ["ok", "ok"]
            assert Dig("127.0.0.1", port).addresses(HOST) == {"192.0.2.11", "192.0.2.21"}

            path.write_text(text.replace("old.pem}", "old.pem}, {certificate: new.pem}"))
            assert rrdns("-c", str(path), "reload").returncode == 0
            wait_until(lambda: "RRDNS OK" in status(), DEADLINE_SECONDS, "a clean status")
