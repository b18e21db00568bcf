"""Tests the DNSSEC settings, and that signing cannot be turned off by mistake."""

import json
from pathlib import Path

import pytest
import trustme

from rrdns.config.files.loader import load
from rrdns.features.dnssec.model import DnssecSettings
from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import ConfigError
from rrdns.model.names import from_text
from rrdns.model.rrtypes import TLSA

TEXT = """\
server: {{state_directory: state}}
dnssec: {{{dnssec}}}
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones:
  example.com:
    dnssec: {zone}
    nameservers: {{ns1: 198.51.100.53, ns2: 203.0.113.53}}
    hosts: {{mx1: {{role: primary}}}}
profiles:
  default: {{dnssec: {profile}, nameservers: [ns1.example.com., ns2.example.com.], mx: none}}
"""


def write(directory: Path, *, zone: bool = True, profile: bool = True, dnssec: str = "") -> Path:
    path = directory / "rrdns.yaml"
    words = {True: "true", False: "false"}
    path.write_text(TEXT.format(dnssec=dnssec, zone=words[zone], profile=words[profile]))
    return path


@pytest.mark.parametrize(("expire", "warned"), [("7d", False), ("8d", True)])
def test_a_zone_that_outlives_its_signatures_is_reported(
    tmp_path: Path, expire: str, *, warned: bool
) -> None:
    path = write(tmp_path)
    transfers = "transfers: {secondaries: [{address: 192.0.2.1}]}\n"
    zone = f"    soa: {{expire: {expire}}}\n    hosts:"
    path.write_text(path.read_text().replace("    hosts:", zone) + transfers)
    messages = " ".join(map(str, load(path).problems))
    assert ("zones.example.com.soa.expire: set this value no higher" in messages) is warned


def test_defaults_and_settings(tmp_path: Path) -> None:
    config = load(write(tmp_path)).config
    assert config.dnssec == DnssecSettings(keys=f"{tmp_path}/state/keys")
    assert config.signed == {from_text("example.com."), "default"}
    said = "keys: k, algorithm: ed25519, generate: false, cds: false, parent_resolver: 192.0.2.1"
    assert load(write(tmp_path, dnssec=said)).config.dnssec == DnssecSettings(
        f"{tmp_path}/k",
        "ed25519",
        generate=False,
        cds=False,
        parent_resolver=Endpoint("192.0.2.1", 53),
    )


@pytest.mark.parametrize(
    ("dnssec", "transfers", "places"),
    [
        ("", "secondaries: [{address: 192.0.2.1}]", []),
        ("refresh: 6d", "", []),
        (
            "refresh: 6d",
            "secondaries: [{address: 192.0.2.1}]",
            ["zones.example.com", "profiles.default"],
        ),
    ],
)
def test_signatures_outlast_the_zone_on_secondaries(
    tmp_path: Path, dnssec: str, transfers: str, places: list[str]
) -> None:
    path = write(tmp_path, dnssec=dnssec)
    path.write_text(path.read_text() + f"transfers: {{{transfers}}}\n")
    key_paths = [each.path for each in load(path).problems if "signatures" in each.message]
    assert key_paths == places


def test_a_signed_zone_stays_signed(tmp_path: Path) -> None:
    state = tmp_path / "state"
    state.mkdir()
    names = ["example.com", "profile:default", "gone.example"]
    (state / "dnssec.json").write_text(json.dumps({"format": 1, "signed": names}))
    path = write(tmp_path, zone=False, profile=False)
    with pytest.raises(ConfigError) as raised:
        load(path)
    assert [str(problem).partition(", and turning")[0] for problem in raised.value.problems] == [
        f"{path}:6:13: zones.example.com.dnssec: example.com was signed until now",
        f"{path}:10:21: profiles.default.dnssec: profile:default was signed until now",
    ]
    assert "rrdns dnssec withdraw profile:default" in str(raised.value)
    # At startup the errors are tolerated, and the zones stay signed.
    loaded = load(path, tolerant=True)
    assert loaded.config.signed == {from_text("example.com."), "default"}
    assert len(loaded.problems) == 2
    (state / "dnssec.json").write_text("damaged")
    assert load(path).config.signed == frozenset()


def test_a_host_has_tlsa_records_of_texts_and_certificates(tmp_path: Path) -> None:
    certificate = trustme.CA().issue_cert("mx1.example.com")
    (tmp_path / "mx.pem").write_bytes(certificate.cert_chain_pems[0].bytes())
    records = f'tlsa: ["2 0 2 {"ab" * 64}", {{certificate: mx.pem}}]'
    path = write(tmp_path)
    path.write_text(path.read_text().replace("mx1: {", f"mx1: {{ttl: 30s, {records}, "))
    loaded = load(path)
    rrsets = loaded.config.zones[from_text("example.com.")].contents.rrsets[
        b"\x03_25\x04_tcp\x03mx1"
    ]
    assert (rrsets[TLSA].ttl_seconds, rrsets[TLSA].rdatas[0]) == (30, b"\2\0\2" + b"\xab" * 64)
    assert (rrsets[TLSA].rdatas[1][:3], len(rrsets[TLSA].rdatas[1])) == (b"\3\1\1", 35)
    assert not loaded.problems
    path.write_text(path.read_text().replace("    dnssec: true\n", ""))
    assert "senders ignore TLSA records in an unsigned zone" in str(load(path).problems[0])
