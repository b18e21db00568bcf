"""Follows docs/mx-zone.md with two peers, NSD as parent and provider, and a validating Unbound.

Every name resolves after every step, and no page is sent.
"""

import asyncio
import json
import shutil
import time

import pytest
from support.machines.programs import require_program
from support.servers.go_live import SERVERS, block
from support.servers.mx_zone import LIVE_ZONE, PAGE, TO_PROVIDER, delegation, mx_zone
from support.servers.signed_root import sign
from support.wire.metrics_page import samples_of

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

HOSTS = [f"mx{number}.example.com" for number in (1, 2, 3, 4)]
NEW_NAMES = [
    *((name, "A") for name in (*HOSTS, "ns1.example.com", "ns2.example.com")),
    *((f"{label}example.com", "MX") for label in ("", "monitor.", "check.")),
    ("monitor.example.com", "TXT"),
]
LIVE_NAMES = [
    *NEW_NAMES,
    ("mx2.example.com", "AAAA"),
    ("www.example.com", "A"),
    ("example.com", "TXT"),
    ("_dmarc.example.com", "TXT"),
]


async def assert_resolves(site, *, is_secure, names=LIVE_NAMES):
    """Check with the cache of the previous step, then with an empty one, as after all TTLs."""
    for is_expired in (False, True):
        if is_expired:
            await asyncio.to_thread(site.resolver.flush)
        replies = await asyncio.to_thread(site.resolver.ask_all, names)
        assert [reply.text for reply in replies if not reply.values] == []
        # A finding needs two whole rounds of checks.
        for _ in range(3):
            now = time.time()
            await site.until(
                lambda status, now=now: (status["delegation"]["checked"] or 0) > now, "a check"
            )
    assert {"ad" in reply.flags for reply in replies} == {is_secure}
    assert site.pages == []


async def findings(site):
    report = json.loads(await site.servers[0].run("doctor", "--json", exit_code=1))
    return {each["code"] for each in report["findings"]}


async def enable_dnssec(server):
    server.config["zones"]["example.com"]["dnssec"] = True
    await server.reload()


async def assert_fails_over(zone, *others):
    site = zone.site
    await site.until_returned("filter1", *others)
    await site.servers[0].run("doctor")
    customer = await asyncio.to_thread(site.resolver.ask, "customer.test", "MX")
    assert sorted(customer.values) == [f"{n}0 {host}." for n, host in enumerate(HOSTS, 1)]
    assert (site.pages, site.critical, site.unhealthy) == ([], set(), set())

    await site.switch_off("192.0.2.11")
    await site.until_returned(*others)
    await asyncio.to_thread(site.resolver.flush)
    left = {site.addresses(node)[0] for node in others}
    for host in HOSTS:
        assert await asyncio.to_thread(site.resolver.addresses, host, "A") == left
        for address in SERVERS.values():
            reply = await asyncio.to_thread(zone.dig(address), host, "A")
            assert {(ttl, value) for _, ttl, _, value in reply.answers} == {
                (60, one) for one in left
            }
    for server in site.servers:
        page = server.inside.run(require_program("curl"), "-s", "http://127.0.0.1:9353/metrics")
        samples = samples_of("rrdns_node_in_rotation", page)
        assert [each.labels["node"] for each in samples if not each.value] == ["filter1"]


@pytest.mark.parametrize("dnssec", ["unsigned", "old key", "new key"])
async def test_a_live_zone_moves_to_rrdns_and_back(tmp_path, dnssec):
    hosted, ds = LIVE_ZONE, ""
    if dnssec != "unsigned":
        hosted = sign(tmp_path, "example.com.", LIVE_ZONE)
        ds = (tmp_path / "dsset-example.com.").read_text()
    async with mx_zone(tmp_path, hosted, TO_PROVIDER + ds) as zone:
        site = zone.site
        first, second = site.servers
        # Steps 1 to 3. Like most providers' exports, this one has no signatures.
        assert "remove the DS record and wait for its TTL" in zone.import_zone(LIVE_ZONE)
        await zone.start()
        await assert_resolves(site, is_secure=bool(ds))
        await first.run("compare")
        if ds:
            assert "ds-mismatch" in await findings(site)
            assert "DS" in await first.run("status")
        if dnssec == "old key":
            (key,) = tmp_path.glob("keys-example.com./*.private")
            for server in site.servers:
                await server.run("dnssec", "import", "example.com", str(key))
            for server in site.servers:
                await enable_dnssec(server)
            await assert_resolves(site, is_secure=True)
        elif dnssec == "new key":
            ds = ""
            await zone.register(TO_PROVIDER)
            await assert_resolves(site, is_secure=False)

        # Steps 4 and 5.
        assert await findings(site) == {"ns-foreign", "ns-missing"}
        await zone.register(delegation() + ds)
        await assert_resolves(site, is_secure=bool(ds))
        if dnssec == "new key":
            await enable_dnssec(first)
            keys = "var/lib/private/rrdns/keys"
            shutil.copytree(first.root / keys, second.root / keys, dirs_exist_ok=True)
            await enable_dnssec(second)
            await assert_resolves(site, is_secure=False)
            printed = json.loads(await first.run("dnssec", "ds", "example.com", "--json"))
            await zone.register(f"{delegation()}example.com. DS {printed['records'][0]['value']}\n")
            await assert_resolves(site, is_secure=True)
        await assert_fails_over(zone, "filter2", "filter3")

        # The way back.
        for server in site.servers:
            del server.config["alerts"]
            await server.reload()
        if dnssec == "new key":
            await zone.register(delegation())
            await assert_resolves(site, is_secure=False)
        await zone.register(TO_PROVIDER + ds)
        await assert_resolves(site, is_secure=bool(ds))
        assert site.resolver.addresses(HOSTS[0], "A") == {"192.0.2.11"}


async def test_a_new_domain_goes_live(tmp_path):
    async with mx_zone(tmp_path, LIVE_ZONE, registered="") as zone:
        site = zone.site
        zone.import_zone(block(PAGE, "text"))
        later = [
            {key: server.config.pop(key) for key in ("alerts", "health")} for server in site.servers
        ]
        await zone.start()
        await zone.register(delegation())
        await asyncio.to_thread(site.resolver.flush)
        await site.until(lambda status: status["delegation"]["state"] == "ok", "the delegation")
        site.critical.clear()
        for server, settings in zip(site.servers, later, strict=True):
            server.config |= settings
            await server.reload()
        await assert_resolves(site, is_secure=False, names=NEW_NAMES)
        await assert_fails_over(zone, "filter2")
