"""Follows docs/mx-zone.md with two peers, NSD as parent and provider, and a validating Unbound.

Every name resolves after every step, and no step causes a page.
"""

import asyncio
import json
import re
import shutil
import time

import pytest
import yaml
from support.machines.programs import require_program
from support.servers.go_live import RESOLVER, SERVERS, list_lengths, next_steps
from support.servers.mx_zone import (
    LIVE_ZONE,
    PAGE,
    PREPARED_ZONE,
    TO_PROVIDER,
    customer,
    delegation,
    mx_zone,
    uncomment,
)
from support.servers.signed_root import sign
from support.servers.small_internet import HOSTER
from support.waiting import until
from support.wire.metrics_page import samples_of

from tools.fences import manual

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

KEYS = "var/lib/private/rrdns/keys"
CUSTOMER = ("customer.test", "MX")
HOSTS = [f"mx{number}.example.com" for number in (1, 2, 3, 4)]
CUSTOMER_MX = [f"{n}0 {host}." for n, host in enumerate(HOSTS, 1)]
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
        if "monitor_delegation" not in site.servers[0].config:
            # Without the monitor's state, no alert about the delegation can become due.
            await site.until(lambda status: not status.get("delegation"), "the monitor's end")
            continue
        # A finding needs two whole rounds of checks.
        for _ in range(3):
            now = time.time()
            await site.until(
                lambda status, now=now: (status["delegation"]["checked"] or 0) > now, "a check"
            )
    assert {"ad" in reply.flags for reply in replies} == {is_secure}
    assert site.pages == []


async def findings(site):
    words = ("doctor", "--json", "--resolver", RESOLVER)
    report = json.loads(await site.servers[0].run(*words, exit_code=1))
    return {each["code"] for each in report["findings"]}


def expected_findings(case):
    """Return the findings that the page expects before the switch."""
    sentence = re.search(rf"Run `rrdns doctor`.*?{case}([^.]*)", PAGE)[1]
    return set(re.findall(r"`([\w-]+)`", sentence))


async def enable_dnssec(server):
    server.config["zones"]["example.com"]["dnssec"] = True
    await server.reload()


async def sign_with_new_key(zone):
    first, second = zone.site.servers
    await enable_dnssec(first)
    shutil.copytree(first.root / KEYS, second.root / KEYS, dirs_exist_ok=True)
    await enable_dnssec(second)
    await assert_resolves(zone.site, is_secure=False)
    printed = json.loads(await first.run("dnssec", "ds", "example.com", "--json"))
    await zone.register(f"{delegation()}example.com. DS {printed['records'][0]['value']}\n")
    await assert_resolves(zone.site, is_secure=True)


async def key_rows(site):
    """Return our answer and the provider's, for each `key` row of `rrdns compare OLD-SERVER`."""
    report = json.loads(await site.servers[0].run("compare", HOSTER[0], "--json", exit_code=1))
    (provider,) = report["other_servers"]
    return [(row["here"], row["there"]) for row in provider["differences"] if row["kind"] == "key"]


async def assert_keys_differ(site):
    ((ours, theirs),) = await key_rows(site)
    assert ours.startswith("key ")
    assert ours != theirs


async def recover_from_rollover(zone, retired):
    """Check that only `compare` notices the provider's new ZSK, and replace ours."""
    site = zone.site
    key = await zone.roll_providers_zsk()
    assert await findings(site) == {"ns-foreign", "ns-missing"}
    await assert_keys_differ(site)
    for server in site.servers:
        await server.run("dnssec", "import", "example.com", str(key), "--zsk")
        for suffix in (".key", ".private"):
            (server.root / KEYS / retired.name).with_suffix(suffix).unlink()
        await server.reload()
    await assert_resolves(site, is_secure=True)


async def assert_serves_customer(site):
    await asyncio.to_thread(site.resolver.flush)
    reply = await asyncio.to_thread(site.resolver.ask, *CUSTOMER)
    assert sorted(reply.values) == CUSTOMER_MX


async def comment_out(site, key):
    for server in site.servers:
        del server.config[key]
        await server.reload()


async def go_back(zone, kept_ds, *, has_new_key):
    """Follow "The way back"; the comments give the numbers of its steps."""
    site = zone.site
    # 1; the provider's zone is still up to date.
    await comment_out(site, "monitor_delegation")
    # 3
    if has_new_key:
        await assert_keys_differ(site)
        await zone.register(delegation())
        await assert_resolves(site, is_secure=False)
    elif kept_ds:
        assert await key_rows(site) == []
    # 4
    await zone.register(TO_PROVIDER + kept_ds)
    await assert_resolves(site, is_secure=bool(kept_ds))
    await assert_serves_customer(site)
    # The customer still depends on rrdns, so an outage must page.
    await site.switch_off()
    await until(lambda: all(server.pages for server in site.servers), "a page")
    assert [page for page in site.pages if "delegat" in page] == []
    # 5; the parent's server stands for the customer's new provider.
    await zone.register_customers(
        "".join(f"customer.test. MX {n}0 {host}.\n" for n, host in enumerate(HOSTS, 1))
    )
    # 6
    await comment_out(site, "alerts")
    # 7
    for server in site.servers:
        await server.power_off()
    await assert_serves_customer(site)
    assert site.resolver.addresses(HOSTS[0], "A") == {"192.0.2.11"}


async def assert_fails_over(zone, *others):
    site = zone.site
    await site.until_returned("filter1", *others)
    await site.servers[0].run("doctor")
    assert (site.pages, site.critical, site.unhealthy) == ([], set(), set())

    await site.switch_off("192.0.2.11", "192.0.2.12")
    await site.until_returned(*others)
    await asyncio.to_thread(site.resolver.flush)
    for host in HOSTS:
        role = site.servers[0].config["zones"]["example.com"]["hosts"][host.split(".")[0]]["role"]
        left = {site.addresses(node, role)[0] for node in others}
        assert await asyncio.to_thread(site.resolver.addresses, host, "A") == left
        for address in SERVERS.values():
            reply = await asyncio.to_thread(zone.dig(address), host, "A")
            assert {(ttl, value) for _, ttl, _, value in reply.answers} == {
                (60, one) for one in left
            }
    for address in SERVERS.values():
        page = site.spare.inside.run(
            require_program("curl"), "-s", f"http://{address}:9353/metrics"
        )
        samples = samples_of("rrdns_node_in_rotation", page)
        assert {each.labels["node"] for each in samples if not each.value} == {"filter1"}


def test_the_page_has_the_steps_that_these_tests_follow():
    assert list_lengths(PAGE) == [2, 3, 3, 4, 4, 4, 3, 7]


@pytest.mark.parametrize("dnssec", ["unsigned", "old key", "new key"])
async def test_a_live_zone_moves_to_rrdns_and_back(tmp_path, dnssec):
    hosted, ds = LIVE_ZONE, ""
    if dnssec != "unsigned":
        hosted = sign(tmp_path, "example.com.", LIVE_ZONE)
        ds = (tmp_path / "dsset-example.com.").read_text()
    async with mx_zone(tmp_path, hosted, TO_PROVIDER + ds) as zone:
        site = zone.site
        first = site.servers[0]
        # Steps 1 to 5. Like most providers' exports, this one has no signatures.
        assert "remove the DS record and wait for its TTL" in zone.import_zone(LIVE_ZONE)
        await zone.start()
        await assert_resolves(site, is_secure=bool(ds))
        await first.run("compare")
        if ds:
            assert "ds-mismatch" in await findings(site)
            assert "DS" in await first.run("status")
        if dnssec == "old key":
            (key,) = tmp_path.glob("keys-example.com./*.private")
            zsk = await zone.roll_providers_zsk()
            for server in site.servers:
                await server.run("dnssec", "import", "example.com", str(key))
                await server.run("dnssec", "import", "example.com", str(zsk), "--zsk")
            for server in site.servers:
                await enable_dnssec(server)
            await assert_resolves(site, is_secure=True)
        elif dnssec == "new key":
            ds = ""
            await zone.register(TO_PROVIDER)
            await assert_resolves(site, is_secure=False)

        # Step 6.
        assert await findings(site) == {"ns-foreign", "ns-missing"}
        if dnssec == "old key":
            await recover_from_rollover(zone, zsk)
            assert await key_rows(site) == []
        await zone.register(delegation() + ds)
        await assert_resolves(site, is_secure=bool(ds))
        await zone.register_customers(customer("customer.test"))
        await assert_serves_customer(site)
        if dnssec == "new key":
            await sign_with_new_key(zone)
        await assert_fails_over(zone, "filter2", "filter3")
        await go_back(zone, ds, has_new_key=dnssec == "new key")


async def test_the_way_back_to_a_provider_that_does_not_sign_and_a_second_attempt(tmp_path):
    async with mx_zone(tmp_path, LIVE_ZONE, TO_PROVIDER) as zone:
        site = zone.site
        zone.import_zone(LIVE_ZONE)
        await zone.start()
        await zone.register(delegation())
        await sign_with_new_key(zone)

        # Steps 1 to 6 of the way back, without customers.
        complete = [server.config.copy() for server in site.servers]
        await comment_out(site, "monitor_delegation")
        assert [theirs for _, theirs in await key_rows(site)] == ["nothing"]
        await zone.register(delegation())
        await assert_resolves(site, is_secure=False)
        await zone.register(TO_PROVIDER)
        await assert_resolves(site, is_secure=False)
        await comment_out(site, "alerts")

        # The second attempt.
        assert await findings(site) == {"ns-foreign", "ns-missing", "no-notification"}
        await zone.register(delegation())
        await asyncio.to_thread(site.resolver.flush)
        assert await findings(site) == {"no-notification"}
        for server, config in zip(site.servers, complete, strict=True):
            server.config = config
            await server.reload()
        await assert_resolves(site, is_secure=False)


async def switch_and_drain(zone):
    """Follow step 6 from the change at the registrar."""
    site = zone.site
    await zone.register(delegation())
    await asyncio.to_thread(site.resolver.flush)
    await site.until(lambda status: status["delegation"]["state"] == "ok", "the delegation")
    assert await findings(site) == {"no-notification"}
    drain, undrain = re.findall(r"(?m)^rrdns (node .*)", PAGE)
    await site.servers[0].run(*drain.split())
    await site.until_returned("filter2", "filter3")
    await site.servers[0].run(*undrain.split())


async def add_first_customer(zone):
    """Follow the steps of docs/domains.md, from the configuration to the delegation."""
    site = zone.site
    for server in site.servers:
        server.config = yaml.safe_load(manual("domains.md", "profiles:")) | server.config
        await server.reload()
    add, *queries = map(str.split, manual("domains.md", "rrdns domain add").splitlines())
    await site.servers[0].run(*add[1:])
    for query in queries:
        printed = await asyncio.to_thread(site.spare.inside.run, *query)
        assert sorted(printed.splitlines()) == CUSTOMER_MX
    await zone.register_customers(customer("customer.test"))
    await assert_serves_customer(site)


async def take_next_steps(zone, names):
    """Add test messages, notifications and a customer's domain."""
    site = zone.site
    zone.configure(uncomment(zone.text, "monitor", "check"))
    for server in site.servers:
        await server.reload()
    await assert_resolves(site, is_secure=False, names=names)
    # This network has no notification relay, so only the tests' own channel remains.
    settings = yaml.safe_load(zone.text) | next_steps() | {"alerts": {}}
    zone.configure(yaml.safe_dump(settings))
    for server in site.servers:
        server.path.write_text(json.dumps(server.config))
        assert "eicar" in (await server.run("probe", "192.0.2.11")).lower()
    for server in site.servers:
        await server.reload()
    await assert_resolves(site, is_secure=False, names=names)
    for server in site.servers:
        await server.run("alerts", "--test")
        assert len(server.pages) == 1
        (server.root / "pages").write_text("")
    await add_first_customer(zone)


async def test_a_live_zone_goes_live_with_the_default_checks(tmp_path):
    async with mx_zone(tmp_path, PREPARED_ZONE, TO_PROVIDER) as zone:
        zone.import_zone(PREPARED_ZONE, with_next_steps=False)
        await zone.start()
        assert await findings(zone.site) == expected_findings("For a live zone")
        await switch_and_drain(zone)
        await take_next_steps(zone, LIVE_NAMES)
        await assert_fails_over(zone, "filter2", "filter3")


async def test_a_new_domain_goes_live(tmp_path):
    async with mx_zone(tmp_path, LIVE_ZONE, registered="") as zone:
        site = zone.site
        zone.copy_example()
        await zone.start()
        await site.until(
            lambda status: len(status["delegation"]["unresolved"]) == len(HOSTS), "unresolved names"
        )
        assert "Mail does not flow" in await site.servers[0].run("status", "--check", exit_code=2)
        assert await findings(site) == expected_findings("For a new domain")
        await switch_and_drain(zone)
        site.critical.clear()
        await take_next_steps(zone, NEW_NAMES)
        await assert_fails_over(zone, "filter2", "filter3")
