"""Tests `rrdns tlsa`, which compares a host's TLSA records with its nodes' certificates."""

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.smtp.fake_servers import peer_in_a_thread
from support.smtp.tls import NAME, issued, secured
from support.stages.verbs import LONG_TIMEOUTS, Rrdns
from support.worlds.views import host, member

from rrdns.features.dane.cli import AddressResult, _advice
from rrdns.model.hosts import tlsa_text
from rrdns.model.targets import ProbeResult, Reason

OTHER = "3 1 1 " + "ab" * 32


def configure(path: Path, port: int, records: str) -> None:
    text = path.read_text().replace("192.0.2.11", "127.0.0.1").replace("192.0.2.21", "127.0.3.9")
    text = text.replace("mx1: {", f"mx1: {{tlsa: [{records}], ", 1)
    path.write_text(f"health: {{port: {port}, {LONG_TIMEOUTS}}}\n{text}")


@pytest.fixture
def certificate(tmp_path: Path) -> str:
    path = tmp_path / "mx.pem"
    path.write_bytes(issued(NAME).cert_chain_pems[0].bytes())
    return f"{{certificate: {path}}}"


def test_records_and_certificates_are_compared(
    rrdns: Rrdns, config_path: Path, certificate: str
) -> None:
    with peer_in_a_thread(secured()) as port:
        configure(config_path, port, f'{certificate}, "{OTHER}"')
        result = rrdns("tlsa", "mx1.example.com")
    assert (result.exit_code, result.stderr) == (0, "")
    lines = result.stdout.splitlines()
    assert lines[0] == "mx1.example.com."
    assert lines[1].startswith("  3 1 1 ")
    assert "server1 127.0.0.1" in lines[1]
    assert lines[2] == f"  {OTHER}: matches no node"
    assert lines[3] == "  server2 127.0.3.9: no certificate to compare (unreachable)"
    # No server is running, so the TLSA record of the new key is reported as not served yet.
    assert "its record is not served yet; run rrdns reload first" in lines[-1]


@pytest.mark.parametrize(
    ("age", "said"),
    [(120, "may belong to server2 127.0.3.9"), (20, "wait 100 s until all caches have its record")],
)
def test_a_new_key_waits_for_the_caches(
    rrdns: Rrdns,
    config_path: Path,
    certificate: str,
    monkeypatch: pytest.MonkeyPatch,
    age: int,
    said: str,
) -> None:
    entry = {"host": "mx1.example.com.", "record": OTHER, "since": 5000 - age}
    monkeypatch.setattr("rrdns.features.dane.cli.time", SimpleNamespace(time=lambda: 5000))
    monkeypatch.setattr("rrdns.cli.client.find_server", lambda _: None)
    monkeypatch.setattr("rrdns.cli.client.fetch_status", lambda _: {"tlsa": [entry]})
    with peer_in_a_thread(secured()) as port:
        configure(config_path, port, f'{certificate}, "{OTHER}"')
        assert said in rrdns("tlsa").stdout.splitlines()[-1]


def test_a_mismatch_makes_the_exit_code(rrdns: Rrdns, config_path: Path) -> None:
    with peer_in_a_thread(secured()) as port:
        configure(config_path, port, f'"{OTHER}"')
        result = rrdns("tlsa")
    assert result.exit_code == 1
    assert "server1 127.0.0.1: MISMATCH" in result.stdout


def test_hosts_without_records_are_reported(rrdns: Rrdns) -> None:
    for words in (["tlsa"], ["tlsa", "mx1.example.com"]):
        result = rrdns(*words)
        assert result.exit_code == 1
        assert "no host has `tlsa`" in result.stderr or "has no `tlsa`" in result.stderr


OLD, NEW = b"\3\1\1old", b"\3\1\1new"


def presents(node: str, address: str, *records: bytes, is_up: bool = True) -> AddressResult:
    result = ProbeResult(Reason.OK if is_up else Reason.UNREACHABLE)
    return AddressResult(member(node, "primary", address), records, result, is_up)


@pytest.mark.parametrize(
    ("used", "other", "said"),
    [
        (OLD, presents("two", "192.0.2.2", OLD), "may be deployed now, if its record is 3 1 1 6e"),
        (OLD, presents("one", "2001:db8::1", is_up=False), "may be deployed now"),
        (OLD, presents("two", "192.0.2.2", is_up=False), "cannot tell"),
        (OLD, presents("two", "192.0.2.2"), "fix the mismatch first"),
        (NEW, presents("two", "192.0.2.2", NEW), "the nodes use a newer record: remove 3 1 1 6f"),
        (OLD, presents("two", "192.0.2.2", NEW), "before you deploy the new key, add its"),
    ],
)
def test_an_unused_record_need_not_be_that_of_a_new_key(used, other, said) -> None:
    mx1 = replace(host("mx1.example.com."), tlsa=(OLD, NEW))
    ages = {("mx1.example.com.", tlsa_text(OLD)): 9000, ("mx1.example.com.", tlsa_text(NEW)): 900}
    assert said in _advice(mx1, [presents("one", "192.0.2.1", used), other], ages)
