"""Tests the HTTP routes that serve an MTA-STS policy and say whether a domain has one."""

from dataclasses import replace
from pathlib import Path
from threading import Event

import pytest
from support.stages.web import FakeBackend, tcp_client
from support.worlds.configurations import with_section
from support.worlds.tables import configure
from support.worlds.views import cluster

from rrdns.features.audit.model import AUDIT, AuditSettings
from rrdns.features.mta_sts import routes

CONFIGURATION = """
nodes: {server1: {primary: 192.0.2.11}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts: {mx1: {role: primary}, mx2: {role: primary}}
profiles:
  default:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: [10 mx1.example.com, 20 mx2.example.com]
    mta_sts: {mode: testing}
  second:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: [10 mx2.example.com, 20 mx1.example.com]
    mta_sts: {mode: enforce}
  own-mx:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: [10 mx1.example.com, 20 mx2.example.com]
    overlay: [records]
    mta_sts: {mode: enforce}
  plain:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: [10 mx1.example.com, 20 mx2.example.com]
domains:
  - {names: [shop.test]}
  - {profile: plain, names: [plain.test]}
  - {zone_files: "*.zone"}
  - {profile: own-mx, zone_files: "*.db"}
"""
ZONE = """$ORIGIN hosted.test.
@ 60 SOA ns1.example.com. h.hosted.test. 1 2 3 4 5
@ 60 NS ns1.example.com.
"""


@pytest.fixture
def backend(tmp_path):
    customers = tmp_path / "customers.txt"
    customers.write_text("elsewhere.test\nanother.test second\n")
    files = {
        "hosted.test.zone": ZONE,
        "no-mx.test.db": ZONE.replace("hosted", "no-mx"),
        "other-mx.test.db": ZONE.replace("hosted", "other-mx") + "@ 60 MX 1 mail.provider.test.\n",
        "our-mx.test.db": ZONE.replace("hosted", "our-mx") + "@ 60 MX 1 MX1.example.com.\n",
    }
    config = configure(CONFIGURATION, files)
    config = with_section(config, AUDIT, AuditSettings(domains_file=str(customers)))
    return FakeBackend(replace(cluster(), config=config))


@pytest.mark.parametrize(
    ("host", "mode"),
    [
        ("mta-sts.shop.test", "testing"),
        ("MTA-STS.Shop.Test:80", "testing"),
        ("mta-sts.hosted.test", "testing"),
        ("mta-sts.elsewhere.test", "testing"),
        ("mta-sts.another.test", "enforce"),
        ("mta-sts.our-mx.test", "enforce"),
        ("mta-sts.other-mx.test", None),
        ("mta-sts.no-mx.test", None),
        ("mta-sts.plain.test", None),
        ("mta-sts.foreign.test", None),
        ("shop.test", None),
        ("mta-sts..test", None),
    ],
)
async def test_the_policy_of_a_domain(backend, host, mode):
    async with tcp_client(backend) as client:
        async with client.get("/.well-known/mta-sts.txt", headers={"Host": host}) as reply:
            assert reply.status == (404 if mode is None else 200)
            text = (await reply.read()).decode()
            assert mode is None or f"mode: {mode}\r\n" in text
        name = host.partition(":")[0]
        async with client.get("/api/v1/mta-sts/ask", params={"domain": name}) as reply:
            assert reply.status == (404 if mode is None else 200)


async def test_the_list_of_customers_is_read_again_when_it_changed(backend):
    path = Path(AUDIT.of(backend.now.config).domains_file)
    async with tcp_client(backend) as client:

        async def ask(domain):
            url = "/api/v1/mta-sts/ask"
            async with client.get(url, params={"domain": f"mta-sts.{domain}"}) as reply:
                return reply.status

        assert await ask("new.test") == 404
        path.write_text("new.test\n")
        assert await ask("new.test") == 200
        # After the file is deleted, its last contents are still used.
        path.unlink()
        assert await ask("new.test") == 200


async def test_a_disk_that_hangs_holds_up_no_request(backend, monkeypatch):
    monkeypatch.setattr(routes, "_PATIENCE_SECONDS", 0.01)
    monkeypatch.setattr(routes.Path, "stat", lambda _: goes_on.wait())
    goes_on = Event()
    async with tcp_client(backend) as client:
        for domain, status in (("elsewhere.test", 404), ("shop.test", 200)):
            url = f"/api/v1/mta-sts/ask?domain=mta-sts.{domain}"
            async with client.get(url) as reply:
                assert reply.status == status
        goes_on.set()


async def test_a_customer_with_an_unknown_profile_gets_no_policy(backend, caplog):
    path = Path(AUDIT.of(backend.now.config).domains_file)
    path.write_text("another.test,second\nelsewhere.test,renamed\n")
    host = {"Host": "mta-sts.elsewhere.test"}
    async with (
        tcp_client(backend) as client,
        client.get("/.well-known/mta-sts.txt", headers=host) as reply,
    ):
        assert reply.status == 404
    assert "customers.txt:2:1: there is no profile 'renamed'" in caplog.text
