"""Tests detecting listen addresses that conflict with each other."""

from pathlib import Path

import pytest
from support.worlds.reports import make_report, said

from rrdns.config.files.loader import load
from rrdns.config.listen_conflicts import check_overlaps
from rrdns.model.endpoints import Endpoint

V4 = Endpoint("192.0.2.1", 53)
EVERY_V4, EVERY_V6 = Endpoint("0.0.0.0", 53), Endpoint("::", 53)


@pytest.mark.parametrize(
    ("listen", "http", "expected"),
    [
        ([EVERY_V4, EVERY_V6], Endpoint("0.0.0.0", 8053), []),
        ([V4, Endpoint("192.0.2.2", 53), Endpoint("192.0.2.1", 54)], None, []),
        ([V4, V4], None, ["error: 192.0.2.1:53 appears twice: remove one"]),
        (
            [V4, EVERY_V4],
            None,
            ["error: 0.0.0.0:53 and 192.0.2.1:53 cover the same address: keep one of them"],
        ),
        (
            [V4],
            EVERY_V4,
            [
                "error: 0.0.0.0:53 conflicts with DNS over TCP at 192.0.2.1:53: use another port"
                " for HTTP"
            ],
        ),
        ([V4], EVERY_V6, []),
    ],
)
def test_overlaps(listen: list[Endpoint], http: Endpoint | None, expected: list[str]) -> None:
    report = make_report()
    check_overlaps(report, listen, http)
    assert said(report) == expected


@pytest.mark.parametrize(
    ("listen", "nameservers", "warns"),
    [
        ('"[::]:53"', "{ns1: 198.51.100.53}", True),
        ('"[::]:53"', "{ns1: [198.51.100.53, '2001:db8::53']}", True),
        ('"[::]:53"', "{ns1: '2001:db8::53'}", False),
        ('"[::]:53"', "{ns1.example.net: []}", True),
        ('"[2001:db8::53]:53"', "{ns1.example.net: []}", False),
        ('["[::]:53", "192.0.2.53:53"]', "{ns1: 198.51.100.53}", False),
        ("192.0.2.53:53", "{ns1: 198.51.100.53}", False),
        ("192.0.2.53:53", "{ns1: [198.51.100.53, '2001:db8::53']}", True),
    ],
)
def test_name_servers_with_addresses_of_a_family_that_is_not_listened_on(
    tmp_path: Path, listen: str, nameservers: str, warns: bool
) -> None:
    path = tmp_path / "rrdns.yaml"
    zones = f"zones: {{example.com: {{nameservers: {nameservers}, hosts: {{mx1: {{role: a}}}}}}}}"
    path.write_text(f"server: {{listen: {listen}}}\nnodes: {{n: {{a: 192.0.2.11}}}}\n{zones}\n")
    conflicts = [problem for problem in load(path).problems if problem.path == "server.listen"]
    assert bool(conflicts) is warns
