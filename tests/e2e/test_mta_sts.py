"""A sender can fetch a customer's MTA-STS policy through Caddy, configured as in the manual."""

import os
import re
import subprocess
from pathlib import Path

import pytest
from support.machines.netns import namespace, resolv_conf
from support.machines.processes import background
from support.machines.programs import require_program
from support.servers.serving import rrdns, serving
from support.waiting import wait_until

pytestmark = pytest.mark.slow

SERVER = "10.56.0.53"
CONFIGURATION = f"""\
server: {{listen: "{SERVER}:53", control: c.sock, state_directory: null}}
health: {{check: none}}
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones:
  example.com:
    nameservers: {{ns1: {SERVER}, ns2: 203.0.113.53}}
    hosts: {{mx1: {{role: primary}}, mx2: {{role: primary}}}}
profiles:
  default:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: [10 mx1.example.com, 20 mx2.example.com]
    mta_sts: {{mode: testing}}
domains: [{{names: [customer.test]}}]
"""
PAGE = Path(__file__).parents[2] / "docs/mta-sts.md"


def test_a_sender_gets_the_policy_and_strangers_no_certificate(tmp_path):
    caddy, query = require_program("caddy"), require_program("mta-sts-query")
    path, web = tmp_path / "rrdns.yaml", tmp_path / "Caddyfile"
    path.write_text(CONFIGURATION)
    documented = re.search(r"^```text\n\{\n(.*?)^```", PAGE.read_text(), re.DOTALL | re.MULTILINE)
    storage = f"\tadmin off\n\tskip_install_trust\n\tstorage file_system {tmp_path}/caddy\n"
    web.write_text(f"{{\n\tlocal_certs\n{storage}{documented[1]}")
    command = [caddy, "run", "--adapter", "caddyfile", "--config", str(web)]
    environment = {**os.environ, "HOME": str(tmp_path)}
    with (
        namespace(SERVER) as inside,
        resolv_conf(inside, SERVER),
        serving(path, prefix=inside.command()),
        background(inside.command(*command), tmp_path / "caddy.log", environment) as running,
    ):
        running.wait_for_output("serving initial configuration")
        root = tmp_path / "caddy/pki/authorities/local/root.crt"
        wait_until(root.exists, 30, "an authority")

        def run(*words):
            return subprocess.run(
                inside.command(*words),
                capture_output=True,
                text=True,
                env={**environment, "SSL_CERT_FILE": str(root)},
                check=False,
                timeout=60,
            )

        done = run(query, "customer.test")
        assert "STSFetchResult.VALID" in done.stdout, done.stdout + done.stderr
        assert "'mx': ['mx1.example.com', 'mx2.example.com']" in done.stdout
        stranger = "mta-sts.stranger.test"
        done = run(
            require_program("curl"), "--resolve", f"{stranger}:443:{SERVER}", f"https://{stranger}"
        )
        assert done.returncode == 35, done.stderr
    done = rrdns("records", "-c", str(path), "customer.test", "--mta-sts")
    assert done.stdout.split()[4::5] == [
        "default._mta-sts.example.com.",
        "default.mta-sts.example.com.",
    ]
