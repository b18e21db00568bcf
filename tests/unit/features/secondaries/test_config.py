"""Tests the configuration of outgoing zone transfers."""

import ipaddress
from pathlib import Path

import pytest

from rrdns.config.files.loader import LoadResult, load
from rrdns.features.secondaries.model import Catalog, Secondary, Transfers, TsigKey
from rrdns.model.names import from_text

ZONE = """\
nodes: {server1: {primary: 192.0.2.11}, server2: {primary: 192.0.2.12}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts: {mx1: {role: primary}, mx2: {role: primary}}
"""


def loaded(directory: Path, text: str) -> LoadResult:
    (directory / "fleet.key").write_text("MDEyMzQ1Njc4OWFi\nY2RlZg==\n")
    (directory / "rrdns.yaml").write_text(ZONE + text)
    return load(directory / "rrdns.yaml")


def test_everything_that_can_be_said(tmp_path: Path) -> None:
    text = """\
transfers:
  keys: {Fleet.example: {algorithm: hmac-sha512, secret_file: fleet.key}}
  secondaries:
    - {address: 198.51.100.54, key: fleet.EXAMPLE.}
    - {address: "2001:db8::54", port: 5353}
    - {address: 198.51.100.55, notify: false}
    - {network: 203.0.113.0/24, key: Fleet.example}
  catalog: {name: catalog.example, group: fast}
"""
    key = TsigKey(from_text("fleet.example"), "hmac-sha512", b"0123456789abcdef")
    assert loaded(tmp_path, text).config.transfers == Transfers(
        {key.name: key},
        (
            Secondary(ipaddress.ip_network("198.51.100.54"), key, 53, True),
            Secondary(ipaddress.ip_network("2001:db8::54"), None, 5353, True),
            Secondary(ipaddress.ip_network("198.51.100.55"), None, 53),
            Secondary(ipaddress.ip_network("203.0.113.0/24"), key),
        ),
        Catalog(from_text("catalog.example"), "fast"),
    )
    assert "0123456789abcdef" not in repr(key)


@pytest.mark.parametrize("text", ["", "transfers: {}", "transfers: {secondaries: []}"])
def test_transfers_are_denied_by_default(tmp_path: Path, text: str) -> None:
    assert loaded(tmp_path, text).config.transfers is None


@pytest.mark.parametrize(
    ("secondaries", "warned"),
    [
        ("[{address: 198.51.100.54}]", False),
        ("[{address: 198.51.100.54}, {network: 203.0.113.0/24}]", False),
        ("[{address: 198.51.100.54, notify: false}]", True),
        ("[{address: 198.51.100.54}, {address: 198.51.100.55, notify: false}]", True),
        ("[{address: 198.51.100.54, key: k}, {address: 198.51.100.54, notify: false}]", False),
        ("[{network: 203.0.113.0/24}]", True),
        ("[]", False),
    ],
)
def test_secondaries_that_are_not_notified_need_a_short_refresh(
    tmp_path: Path, secondaries: str, warned: bool
) -> None:
    text = f"transfers: {{keys: {{k: {{secret_file: fleet.key}}}}, secondaries: {secondaries}}}"
    problems = [problem.path for problem in loaded(tmp_path, text).problems]
    assert problems == (["zones.example.com"] if warned else [])
