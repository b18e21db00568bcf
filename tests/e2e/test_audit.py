"""`rrdns audit` on a simulated Internet with one domain per fault, and hundreds of good ones."""

import csv
import json
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.machines.processes import background
from support.servers.audited_internet import (
    EXPECTED,
    RESOLVER,
    AuditedInternet,
    audited_internet,
)
from support.servers.serving import run
from support.waiting import wait_until

RATE = 1000
CONFIGURATION = f"""\
nodes: {{server1: {{primary: 10.54.0.11, secondary: 10.54.0.12}}}}
zones:
  example.test:
    nameservers: {{ns1: 10.54.0.4, ns2: 10.54.0.5}}
    hosts: {{mx1: {{role: primary}}, mx2: {{role: secondary}}}}
profiles:
  default:
    nameservers: [ns1.example.test., ns2.example.test.]
    mx: ["10 mx1.example.test.", "20 mx2.example.test."]
domains:
  - {{profile: default, file: domains.txt}}
audit: {{resolver: {RESOLVER}, rate: {RATE}, spf_include: _spf.example.test}}
"""


@pytest.fixture(scope="module")
def internet(tmp_path_factory: pytest.TempPathFactory) -> Iterator[AuditedInternet]:
    with audited_internet(tmp_path_factory.mktemp("internet")) as running:
        yield running


def _command(internet: AuditedInternet, directory: Path, *words: str) -> list[str]:
    (directory / "rrdns.yaml").write_text(CONFIGURATION)
    (directory / "domains.txt").write_text("\n".join(EXPECTED))
    return internet.inside.command(
        sys.executable, "-m", "rrdns", "audit", "-c", str(directory / "rrdns.yaml"), *words
    )


def _audit(
    internet: AuditedInternet, directory: Path, *words: str
) -> subprocess.CompletedProcess[str]:
    return run(_command(internet, directory, *words), internet.environment)


@pytest.mark.slow
def test_each_fault_is_found_and_nothing_else(internet: AuditedInternet, tmp_path: Path) -> None:
    done = _audit(internet, tmp_path, "--json", "--recheck", "8")
    assert done.returncode == 1, done.stderr
    document = json.loads(done.stdout)
    codes_by_domain = {
        each["domain"]: {finding["code"] for finding in each["findings"]}
        for each in document["domains"]
    }
    assert {name: codes for name, codes in codes_by_domain.items() if codes != EXPECTED[name]} == {}
    assert list(codes_by_domain) == list(EXPECTED)
    assert sum(document["summary"].values()) == sum(map(len, EXPECTED.values()))


def test_the_status_says_how_it_ended(internet: AuditedInternet, tmp_path: Path) -> None:
    (tmp_path / "audit-exceptions.txt").write_text("order.test mx-order  # on purpose")
    well = _audit(internet, tmp_path, "good.test", "order.test", "--recheck", "0")
    assert (well.returncode, well.stdout) == (0, "      2  without findings (2 domains checked)\n")
    bad = _audit(internet, tmp_path, "partial.test", "good.test", "--csv", "--recheck", "0")
    assert bad.returncode == 1
    heading, finding = csv.reader(bad.stdout.splitlines())
    assert heading == ["domain", "code", "severity", "text", "seen"]
    assert finding[:3] == ["partial.test", "mx-partial", "warning"]
    nobody = _audit(internet, tmp_path, "good.test", "--resolver", "10.54.0.8")
    assert (nobody.returncode, nobody.stdout) == (2, "")
    assert nobody.stderr.startswith("the resolver 10.54.0.8:53 does not answer: ")


def test_an_interrupted_audit_keeps_its_rate_and_continues(
    internet: AuditedInternet, tmp_path: Path
) -> None:
    kept = tmp_path / "kept"
    names = [f"customer{number}.well.test" for number in range(200)]
    (tmp_path / "names.txt").write_text("\n".join(names))
    words = ("--json", "--file", str(tmp_path / "names.txt"), "--resume", str(kept))
    output = tmp_path / "output"
    asked, began = internet.questions(), time.monotonic()
    with background(_command(internet, tmp_path, *words, "--rate", "50"), output) as first:
        wait_until(lambda: kept.exists() and len(kept.read_text().splitlines()) > 20, 90, "results")
        first.send(signal.SIGINT)
        assert first.wait(60) == 130
    # Each domain takes at least two queries, and the rate limit delays every query but the first.
    assert 40 < internet.questions() - asked <= 50 * (time.monotonic() - began) + 1
    assert "interrupted after " in first.output
    before = len(kept.read_text().splitlines())
    assert 20 < before < len(names)
    second = _audit(internet, tmp_path, *words, "--rate", "1000")
    assert second.returncode == 0
    assert [each["domain"] for each in json.loads(second.stdout)["domains"]] == names
    assert not kept.exists()
