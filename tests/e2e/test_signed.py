"""delv validates a real server's answers for signed zones and domains."""

import re
import subprocess
from pathlib import Path

import pytest
from support.machines.ports import free_port
from support.machines.programs import require_program
from support.servers.serving import rrdns, serving
from support.stages.executors import require_executor
from support.waiting import DEADLINE_SECONDS

CONFIGURATION = """\
server: {{listen: ["127.0.0.1:{port}"], http: null, control: control.sock, state_directory: .}}
health: {{check: none}}
nodes:
  server1: {{primary: [192.0.2.11, "2001:db8::1"]}}
  server2: {{primary: 192.0.2.21}}
zones:
  example.com:
    dnssec: true
    nameservers: {{ns1: 127.0.0.1}}
    hosts: {{mx1: {{role: primary}}, mx2: {{role: primary, max_answers: 1}}}}
    records: {{"*.wild": {{type: A, value: 192.0.2.3}}, a.b: {{type: TXT, value: x}}}}
  sub.example.com:
    dnssec: true
    nameservers: {{ns1.example.com.: []}}
    hosts: {{"": {{role: primary}}}}
profiles:
  default: {{dnssec: true, nameservers: [ns1.example.com.], mx: ["10 mx1.example.com."]}}
domains: [{{profile: default, names: [customer.test]}}]
transfers: {{secondaries: [{{network: 127.0.0.0/8}}]}}
"""
QUESTIONS = {
    "example.com": {
        "mx1 A": "fully validated", "mx1 AAAA": "fully validated", "mx2 A": "fully validated",
        "mx2 MX": "nxrrset", "no A": "nxdomain", "x.wild A": "fully validated",
        "x.wild MX": "nxrrset", "b A": "nxrrset", "sub A": "fully validated",
        "x.sub A": "nxdomain", "sub DS": "fully validated",
    },
    "customer.test": {" MX": "fully validated", " A": "nxrrset", "www A": "nxdomain"},
}  # fmt: skip


def _check_zone(directory: Path, port: int, zone: str) -> None:
    """Transfer the zone as a secondary would, and check it with BIND's dnssec-verify."""
    dig, verify = require_program("dig"), require_program("dnssec-verify")
    command = [dig, "@127.0.0.1", "-p", str(port), zone, "AXFR", "+onesoa"]
    done = subprocess.run(
        command, capture_output=True, text=True, check=True, timeout=DEADLINE_SECONDS
    )
    (directory / "zone").write_text(done.stdout)
    # One key signs everything, so -z tells dnssec-verify to ignore the KSK flag.
    subprocess.run(
        [verify, "-z", "-o", zone, str(directory / "zone")], check=True, timeout=DEADLINE_SECONDS
    )


def _anchor(directory: Path, stem: str, zone: str) -> str:
    # Use the zone's original key as the trust anchor, because the parent's DS refers to it.
    files = (directory / "keys").glob(f"K{stem}.+013+*.key")
    file = next(file for file in files if "SyncDelete" in file.read_text() or "prof" in stem)
    match = re.search(r"DNSKEY (\d+ \d+ \d+) (\S+)", file.read_text())
    assert match is not None
    return f'trust-anchors {{ {zone}. static-key {match[1]} "{match[2]}"; }};\n'


@pytest.mark.parametrize("executor", ["native", "python"])
def test_delv_validates_every_kind_of_answer(tmp_path: Path, executor: str) -> None:
    require_executor(executor)
    delv, port = require_program("delv"), free_port()
    path = tmp_path / "rrdns.yaml"
    text = CONFIGURATION.format(port=port)
    path.write_text(text.replace("server: {", f"server: {{executor: {executor}, ", 1))
    with serving(path):
        rolled = rrdns("-c", str(path), "dnssec", "roll", "example.com")
        assert rolled.returncode == 0, rolled.stderr
        assert "the new DS can be submitted" in rolled.stdout
        for zone, questions in QUESTIONS.items():
            stem = zone if zone == "example.com" else "default.profile"
            _check_zone(tmp_path, port, zone)
            anchor = tmp_path / zone
            anchor.write_text(_anchor(tmp_path, stem, zone))
            for question, expected in questions.items():
                prefix, rrtype = question.split(" ")
                name = f"{prefix}.{zone}".lstrip(".")
                command = [delv, "@127.0.0.1", "-p", str(port), "-a", str(anchor), f"+root={zone}"]
                done = subprocess.run(
                    [*command, name, rrtype], capture_output=True, text=True, check=False
                )
                said = done.stdout + done.stderr
                assert expected in said, said
                assert "fully validated" in said, said
