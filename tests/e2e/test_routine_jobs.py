"""No routine job of docs/operations.md sends a page, or makes the status critical.

Nor does adding, removing, renumbering or rebooting a name server. `/healthz` never fails.
"""

import asyncio
import csv
import json
import re
import shlex
import shutil
import time
from asyncio.subprocess import PIPE, STDOUT
from collections.abc import Awaitable, Callable
from contextlib import suppress
from copy import deepcopy
from pathlib import Path
from textwrap import dedent

import pytest
import yaml
from support.machines.programs import require_program
from support.servers.forking import RRDNS
from support.servers.go_live import (
    DOCS,
    RESOLVER,
    SERVERS,
    SPARE,
    TTL_SECONDS,
    Installation,
    NameServer,
    block,
    installation,
    list_lengths,
)
from support.servers.mx_zone import LIVE_ZONE, MxZone, customer, delegation, mx_zone
from support.servers.nsd import replace_zone
from support.waiting import until

_, *_SECTIONS = re.split(r"^## ", (DOCS / "operations.md").read_text(), flags=re.MULTILINE)
SECTIONS = dict(section.split("\n", 1) for section in _SECTIONS)
ALL = ("filter1", "filter2", "filter3")


def _scripts(text: str) -> list[str]:
    blocks = re.findall(r"^ *```sh operator\n(.*?)^ *```", text, re.DOTALL | re.MULTILINE)
    return list(map(dedent, blocks))


async def _shell(
    site: Installation, script: str, ssh: Callable[..., Awaitable[None]] | None = None
) -> None:
    """Run a script on the first server; by default, its `ssh` reboots a node."""
    server = site.servers[0]
    program = shlex.join(server.inside.command(*RRDNS, "-c", str(server.path)))
    functions = f'rrdns() {{ {program} "$@"; }}\nssh() {{ echo "ssh $*"; read -r _; }}\n'
    shell = await asyncio.create_subprocess_exec(
        "bash", "-ec", functions + script, stdin=PIPE, stdout=PIPE, stderr=STDOUT
    )
    output = []
    try:
        async for line in shell.stdout:
            output.append(line.decode())
            if line.startswith(b"ssh "):
                _, machine, *command = line.decode().split()
                await (ssh(*command) if ssh else _reboot(site, machine))
                shell.stdin.write(b"\n")
        assert await shell.wait() == 0, "".join(output)
    finally:
        with suppress(ProcessLookupError):
            shell.kill()
        shell.stdin.close()


async def _reboot(site: Installation, node: str) -> None:
    await site.switch_off(*site.addresses(node))
    await site.until(
        lambda status: all(one["failed"] for one in status["nodes"] if one["node"] == node),
        f"failed checks of {node}",
    )
    await site.settle()
    site.switch_on(*site.addresses(node))


async def _set_node(site: Installation, name: str, value: object) -> None:
    """Change or remove a node on one server after the other, with a pause in between."""
    for server in site.servers:
        server.config["nodes"][name] = value
        if value is None:
            del server.config["nodes"][name]
        # The resolver caches the answers from before the change.
        for rrtype in ("A", "AAAA"):
            await asyncio.to_thread(site.resolver.ask, "mx1.example.com", rrtype)
        await server.reload()
        await site.settle()


async def drain(site: Installation, text: str) -> None:
    # The steps for a whole site need two pools, so test_drain.py runs them.
    single, rolling = _scripts(text.partition("### Drain a whole site")[0])
    await _shell(site, single)
    await _shell(site, rolling)


async def reset(site: Installation, text: str) -> None:
    ((name, value),) = yaml.safe_load(block(text, "yaml"))["nodes"].items()
    await _set_node(site, name, value)
    for address in site.addresses(name):
        site.nodes[address].replies["eicar"] = "250 queued"
    await _shell(site, *_scripts(text))
    await site.until_returned(*ALL)
    await site.servers[1].run("node", "reset", "filter*")


async def override(site: Installation, _text: str) -> None:
    for verb, returned in (("up", ALL), ("down", ("filter1", "filter3")), ("auto", ALL)):
        for server in site.servers:
            await server.run("node", verb, "filter2")
        await site.until_returned(*returned)


async def preview(site: Installation, text: str) -> None:
    # The command for CI needs no server, so unit/cli/test_preview.py runs it.
    await _shell(site, f"{_scripts(text)[0].strip()} | grep '^no changes from'")


async def add_and_remove(site: Installation, _text: str) -> None:
    await _set_node(site, "filter4", "192.0.2.41")
    await site.until_returned(*ALL, "filter4")
    await site.servers[0].run("node", "drain", "filter4", "--wait")
    await _set_node(site, "filter4", None)
    await site.servers[0].run("node", "undrain", "filter4")
    await _set_node(site, "filter3", "192.0.2.32")


def _parent_zone(site: Installation) -> Path:
    return site.servers[0].root.with_name("parent") / "zone0"


async def _publish(site: Installation, text: str) -> None:
    await replace_zone(_parent_zone(site), text)


async def add_mx_name(site: Installation, _text: str) -> None:
    before = _parent_zone(site).read_text()

    async def publish(*records: str) -> None:
        await _publish(site, before + "".join(f"mx5 1 {each}\n" for each in records))
        await until(lambda: site.resolver.ask("mx5.example.com", "A").values, "mx5 to resolve")

    addresses = (address for node in ALL for address in site.addresses(node))
    await publish(*(f"{'AAAA' if ':' in each else 'A'} {each}" for each in addresses))
    for server in site.servers:
        hosts = server.config["delegated"]["hosts"]
        hosts["mx5.example.com"] = hosts["mx1.example.com"]
        await server.reload()
    # The state stays "pending" until the delegation, so `settle` cannot be used. A finding needs
    # two rounds of checks.
    for _ in range(3):
        now = time.time()
        await site.until(lambda status, now=now: status["delegation"]["checked"] > now, "a check")
    assert "not delegated" in await site.servers[0].run("status")
    await publish("NS ns1", "NS ns2")


async def rotate_key(site: Installation, _text: str) -> None:
    for server in site.servers:
        server.write_secret("peers.key", "the-second-secret-of-these-peers")
        await server.reload()
        await site.settle()
    await site.servers[0].run("doctor")


async def back_up_and_restore(site: Installation, text: str) -> None:
    server = site.servers[0]

    def relocated(script: str) -> str:
        script = re.sub(r"(?<=[ =])/var/", f"{server.root}/var/", script)
        script = script.replace(" /root/", f" {server.root}/")
        return re.sub(r"(cd|-C) /$", rf"\1 {server.root}", script, flags=re.MULTILINE)

    back_up, restore, start = map(relocated, _scripts(text))
    await _shell(site, back_up)
    await server.stop()
    for directory in ("etc", "var"):
        shutil.rmtree(server.root / directory)
    await _shell(site, f"systemctl() {{ :; }}\n{restore}{start}")
    await server.start()


async def add_name_server(site: Installation, text: str) -> None:
    """Replace the second server with a new machine, which has no configuration and no state."""
    first, second = site.servers

    async def ssh(*words: str) -> None:
        if "stop" in words:
            await second.stop()
            for directory in ("etc/rrdns", "var/lib/private/rrdns"):
                shutil.rmtree(second.root / directory)
        elif "enable" in words:
            # The servers' files differ in their paths, so the copy is edited.
            assert second.path.read_text() == first.path.read_text()
            second.path.write_text(json.dumps(second.config))
            await second.start()

    copy, start = _scripts(text)
    script = (copy + start).replace(" /", f" {first.root}/").replace('"$server":', str(second.root))
    await _shell(site, f"export RSYNC_RSH=false\n{script}", ssh)
    await site.until_returned(*ALL)
    for server in site.servers:
        await server.run("compare")


async def upgrade(site: Installation, _text: str) -> None:
    """Restart each server, as the package does, here while the node with IPv6 is drained."""
    await site.servers[0].run("node", "drain", "filter2")
    for server in site.servers:
        await server.stop()
        await server.start()
        await site.until_returned("filter1", "filter3")
    await site.servers[1].run("node", "undrain", "filter2", "--wait")


async def _until_findings(site: Installation, codes: set[str], *servers: NameServer) -> None:
    await site.until(
        lambda status: {each["code"] for each in status["delegation"]["findings"]} == codes,
        f"the findings {codes}",
        *servers,
    )
    await site.settle()


async def add_and_remove_third_server(site: Installation) -> None:
    """Follow the first two lists in docs/other-servers.md; the comments give their numbers."""
    others, third = site.servers.copy(), site.spare
    ((name, address),) = SPARE.items()
    before = _parent_zone(site).read_text()
    with_address = f"{before}{name} A {address}\n"
    hosts = others[0].config["delegated"]["hosts"]

    def list_third(server: NameServer) -> None:
        server.config["delegated"]["nameservers"].append(f"{name}.example.com")
        server.config["peers"]["servers"].append(address)

    # 1
    await _publish(site, with_address)
    await until(lambda: site.resolver.ask(f"{name}.example.com", "A").values, "its address")
    # 2
    alerts = third.config.pop("alerts")
    third.config |= {key: deepcopy(others[0].config[key]) for key in ("nodes", "delegated")}
    third.write_secret("peers.key", others[0].path.with_name("peers.key").read_text().strip())
    list_third(third)
    third.path.write_text(json.dumps(third.config))
    await third.start()
    site.servers.append(third)
    await _until_findings(site, {"ns-missing"}, third)
    # 3
    for server in others:
        list_third(server)
        await server.reload()
        await _until_findings(site, {"ns-missing"}, server)
    # 4
    await _publish(site, with_address + "".join(f"{host}. NS {name}\n" for host in hosts))
    await _until_findings(site, set())
    # 5
    third.config["alerts"] = alerts
    await third.reload()
    await site.until_returned(*ALL)

    # 1
    del third.config["alerts"]
    await third.reload()
    # 2
    await _publish(site, with_address)
    await _until_findings(site, {"ns-missing"})
    # 3
    for server in others:
        server.config["delegated"]["nameservers"].pop()
        server.config["peers"]["servers"].pop()
        await server.reload()
        await _until_findings(site, set(), server)
    await third.run("node", "drain", "filter1")
    await site.until_returned("filter2", "filter3")
    await third.run("node", "undrain", "filter1", "--wait")
    # 5; an empty cache stands for the end of the TTL.
    await asyncio.to_thread(site.resolver.flush)
    site.servers.remove(third)
    await third.power_off()
    await _publish(site, before)
    await site.until_returned(*ALL)


async def _drain_on_old_machine(site: Installation, old: NameServer) -> None:
    """Check that only a drain on the old machine reaches all machines that still answer."""
    (address,) = site.addresses("filter1")

    def returns_node(status: dict) -> bool:
        return any(address in host["addresses"] for host in status["hosts"])

    await site.servers[0].run("node", "drain", "filter1")
    await site.until_returned("filter2", "filter3")
    await site.until(returns_node, "filter1 on the old machine", old)
    await site.servers[0].run("node", "undrain", "filter1", "--wait")

    await old.run("node", "drain", "filter1", "--wait")
    await site.until(lambda status: not returns_node(status), "the drain", old, *site.servers)
    await old.run("node", "undrain", "filter1", "--wait")
    await site.until_returned(*ALL)


async def renumber_second_server(site: Installation) -> None:
    """Follow the last list in docs/other-servers.md; the comments give its numbers."""
    (first, old), new = site.servers, site.spare
    before, address = _parent_zone(site).read_text(), SPARE["ns3"]
    # 2
    new.config["peers"]["servers"].append(address)
    alerts = new.config.pop("alerts")
    new.path.write_text(json.dumps(new.config))
    await new.start()
    site.servers.append(new)
    await site.settle()

    async def publish(*addresses: str) -> None:
        records = "".join(f"ns2 A {each}\n" for each in addresses)
        await _publish(site, before.replace(f"ns2 A {SERVERS['ns2']}\n", records))

        def is_published() -> bool:
            site.resolver.flush()
            return site.resolver.addresses("ns2.example.com", "A") == set(addresses)

        await until(lambda: asyncio.to_thread(is_published), "the addresses of ns2")
        await site.settle()

    # 3
    await publish(SERVERS["ns2"], address)
    for server in (first, old):
        server.config["peers"]["servers"].append(address)
        await server.reload()
    # 4
    del old.config["alerts"]
    await old.reload()
    # 5
    await publish(address)
    for server in site.servers:
        server.config["peers"]["servers"].remove(SERVERS["ns2"])
        await server.reload()
    site.servers.remove(old)
    await _drain_on_old_machine(site, old)
    # 6
    new.config["alerts"] = alerts
    await new.reload()
    # 7
    await _retire(site, old)
    assert old.pages == []


async def reboot_name_server(site: Installation) -> None:
    """Keep the second server off until its peer and the delegation monitor have both missed it."""
    first, second = site.servers
    for server in site.servers:
        server.real_delays.touch()
    await second.power_off()
    await site.until(
        lambda status: (
            [one["state"] for one in status["other_servers"]] == ["silent"]
            and status["delegation"]["state"] == "broken"
        ),
        "the absence of the second server",
        first,
    )
    await second.start()
    await site.until(
        lambda status: (
            [one["state"] for one in status["other_servers"]] == ["same"]
            and status["delegation"]["state"] == "ok"
        ),
        "the return of the second server",
    )
    await site.until_returned(*ALL)


JOBS = {
    "Drain a node": drain,
    "Reset a node": reset,
    "Override the health checks": override,
    "Preview a change": preview,
    "Add or remove a node": add_and_remove,
    "Add an MX name": add_mx_name,
    "Rotate the peers' key": rotate_key,
    "Back up and restore": back_up_and_restore,
    "Add a name server, or bring one up to date": add_name_server,
    "Upgrade": upgrade,
}


def test_each_job_of_the_manual_is_covered() -> None:
    assert SECTIONS.keys() == JOBS.keys()
    assert list_lengths((DOCS / "other-servers.md").read_text()) == [5, 5, 3, 7]


@pytest.mark.slow
@pytest.mark.timeout(900)
async def test_no_routine_job_pages(tmp_path: Path) -> None:
    require_program("rsync")
    async with installation(tmp_path) as site:
        await site.until_returned(*ALL)
        for title, job in JOBS.items():
            await job(site, SECTIONS[title])
            await site.until_returned(*ALL)
            assert (site.pages, site.critical, site.unhealthy) == ([], set(), set()), title
        await site.until(lambda status: status["delegation"]["state"] == "ok", "the delegation")
        await add_and_remove_third_server(site)
        assert (site.pages, site.critical, site.unhealthy) == ([], set(), set())
        await reboot_name_server(site)
        silent = f"the name server {SERVERS['ns2']} does not answer"
        assert (site.pages, site.critical, site.unhealthy) == ([], {silent}, set())
        site.critical.clear()
        history = await site.servers[0].run("history")
        assert re.findall("outage|degraded|fail", history) == [], history

        # An outage does page, so the checks above can fail.
        await site.switch_off()
        await until(lambda: all(server.pages for server in site.servers), "a page")
        await site.until(lambda _: site.critical, "a critical status")


@pytest.mark.slow
@pytest.mark.timeout(900)
async def test_renumbering_a_name_server_does_not_page(tmp_path: Path) -> None:
    async with installation(tmp_path) as site:
        await site.until_returned(*ALL)
        await renumber_second_server(site)
        assert (site.pages, site.critical, site.unhealthy) == ([], set(), set())


# --- the jobs whose steps differ if rrdns serves the whole zone -------------------------------


def _zone_of(server: NameServer) -> dict:
    return server.config["zones"]["example.com"]


async def _apply(site: Installation, server: NameServer) -> None:
    await server.reload()
    await site.settle()
    assert (await asyncio.to_thread(site.resolver.ask, "customer.test", "MX")).values
    assert (site.pages, site.critical) == ([], set())


async def add_mx_name_to_zone(site: Installation, _text: str) -> None:
    addresses = [address for node in ALL for address in site.addresses(node)]
    for server in site.servers:
        _zone_of(server)["records"]["mx5"] = [
            {"type": "A", "ttl": 60, "values": [each for each in addresses if ":" not in each]},
            {"type": "AAAA", "ttl": 60, "values": [each for each in addresses if ":" in each]},
        ]
        await _apply(site, server)
    for server in site.servers:
        del _zone_of(server)["records"]["mx5"]
        _zone_of(server)["hosts"]["mx5"] = {"role": "primary", "ttl": TTL_SECONDS}
        await _apply(site, server)


async def _add_spare(site: Installation, edit: Callable[[NameServer], None]) -> None:
    """Follow steps 2 and 3 of adding or renumbering a server; `edit` changes `nameservers`."""
    first, spare = site.servers[0], site.spare
    spare.config |= {
        key: deepcopy(first.config[key]) for key in ("nodes", "zones", "profiles", "peers")
    }
    spare.write_secret("peers.key", first.path.with_name("peers.key").read_text().strip())
    for server in (spare, *site.servers):
        edit(server)
        server.config["peers"]["servers"].append(SPARE["ns3"])
    spare.path.write_text(json.dumps(spare.config))
    await spare.start()
    await site.settle()
    for server in site.servers:
        await _apply(site, server)
    site.servers.append(spare)
    await _until_findings(site, {"ns-missing"})


async def _retire(site: Installation, server: NameServer) -> None:
    # An empty cache stands for the end of the TTL.
    await asyncio.to_thread(site.resolver.flush)
    await server.power_off()
    await _until_findings(site, set())


async def _foreign_delegations(site: Installation, *, exit_code: int) -> set[str]:
    """Return the domains for which `rrdns audit` reports `ns-foreign`."""
    words = ("audit", "--csv", "--resolver", RESOLVER, "--recheck", "0", "--rate", "1000")
    report = await site.servers[0].run(*words, exit_code=exit_code)
    return {row[0] for row in csv.reader(report.splitlines()) if "ns-foreign" in row}


def _customers(*labels: str) -> str:
    return customer("customer.test", labels) + customer("shop.test", labels)


def _write_hosted_zone(server: NameServer, *labels: str) -> None:
    soa = "shop.test. SOA ns1.example.com. dns.shop.test. 1 7200 900 1209600 60"
    text = f"$TTL 3600\n{soa}\n{customer('shop.test', labels)}"
    server.path.with_name("shop.test.zone").write_text(text)


async def retire_third_name(zone: MxZone) -> None:
    """Follow the third list in docs/other-servers.md; the profile has already lost ns3."""
    site = zone.site
    # The audit misses a hosted zone that still lists the name.
    assert await _foreign_delegations(site, exit_code=1) == {"customer.test"}
    # 1
    for server in site.servers:
        _write_hosted_zone(server, "ns1", "ns2")
        await _apply(site, server)
    # 2
    assert await _foreign_delegations(site, exit_code=1) == {"customer.test", "shop.test"}
    await zone.register_customers(_customers("ns1", "ns2"))
    # 3
    assert await _foreign_delegations(site, exit_code=0) == set()


async def add_and_remove_server_of_zone(zone: MxZone) -> None:
    site = zone.site

    def list_third(server: NameServer) -> None:
        _zone_of(server)["nameservers"]["ns3"] = []
        server.config["profiles"]["default"]["nameservers"].append("ns3.example.com")
        server.config["domains"].append({"zone_files": "*.zone"})
        _write_hosted_zone(server, "ns1", "ns3")

    for server in site.servers:
        _zone_of(server)["records"]["ns3"] = {"type": "A", "value": SPARE["ns3"]}
        await _apply(site, server)
    await _add_spare(site, list_third)
    await zone.register(delegation(SERVERS | SPARE))
    await zone.register_customers(_customers("ns1", "ns3"))
    await _until_findings(site, set())

    await zone.register(delegation())
    await _until_findings(site, {"ns-missing"})
    site.servers.remove(site.spare)
    for server in site.servers:
        del _zone_of(server)["nameservers"]["ns3"]
        server.config["profiles"]["default"]["nameservers"].pop()
        server.config["peers"]["servers"].pop()
        await _apply(site, server)
    await retire_third_name(zone)
    await _retire(site, site.spare)
    for server in site.servers:
        del _zone_of(server)["records"]["ns3"]
        await _apply(site, server)


def _allowed_by_spf(site: Installation) -> set[str]:
    """Return the IPv4 addresses that may send the test messages, once all TTLs have passed."""
    site.resolver.flush()
    (record,) = site.resolver.ask("monitor.example.com", "TXT").values
    by_name = (site.resolver.addresses(name, "A") for name in re.findall(r" a:(\S+)", record))
    return set(re.findall(r" ip4:(\S+)", record)).union(*by_name)


async def renumber_server_of_zone(zone: MxZone, alerts: dict) -> None:
    """Follow the last list in docs/other-servers.md; `alerts` is the new machine's section."""
    site, old, new = zone.site, zone.site.servers[1], zone.site.spare
    # Begin as with a server that was added later, whose address is in `records`.
    for server in site.servers:
        _zone_of(server)["nameservers"]["ns2"] = []
        _zone_of(server)["records"]["ns2"] = {"type": "A", "value": SERVERS["ns2"]}

    def list_both(server: NameServer) -> None:
        _zone_of(server)["nameservers"]["ns2"] = [SERVERS["ns2"], SPARE["ns3"]]
        del _zone_of(server)["records"]["ns2"]

    # 1
    both = f"ip4:{SERVERS['ns2']} ip4:{SPARE['ns3']}"
    for server in site.servers:
        (spf,) = (each for each in _zone_of(server)["records"]["monitor"] if each["type"] == "TXT")
        spf["values"] = [spf["values"][0].replace("-all", f"{both} -all")]
        await _apply(site, server)
    # 2 and 3
    _write_hosted_zone(new, "ns1", "ns2")
    await _add_spare(site, list_both)
    # 4
    del old.config["alerts"]
    await _apply(site, old)
    await zone.register(delegation(SERVERS | {"ns2": SPARE["ns3"]}))
    await site.settle()
    # 5
    site.servers.remove(old)
    for server in (*site.servers, old):
        _zone_of(server)["nameservers"]["ns2"].remove(SERVERS["ns2"])
        server.config["peers"]["servers"].remove(SERVERS["ns2"])
        await _apply(site, server)
    assert await asyncio.to_thread(_allowed_by_spf, site) == {*(SERVERS | SPARE).values()}
    await _drain_on_old_machine(site, old)
    # 6
    new.config["alerts"] = alerts
    await _apply(site, new)
    # 7
    await _retire(site, old)


@pytest.mark.slow
@pytest.mark.timeout(900)
async def test_no_routine_job_pages_with_the_whole_zone(tmp_path: Path) -> None:
    require_program("rsync")
    async with mx_zone(tmp_path, LIVE_ZONE, delegation()) as zone:
        site = zone.site
        zone.import_zone(LIVE_ZONE)
        await zone.register_customers(customer("customer.test"))
        alerts = site.spare.config.pop("alerts")
        for server in site.servers:
            for host in _zone_of(server)["hosts"].values():
                host["ttl"] = TTL_SECONDS
        await zone.start()
        await site.until_returned(*ALL)
        for title, job in (JOBS | {"Add an MX name": add_mx_name_to_zone}).items():
            await job(site, SECTIONS[title])
            await site.until_returned(*ALL)
            assert (site.pages, site.critical, site.unhealthy) == ([], set(), set()), title
        await add_and_remove_server_of_zone(zone)
        assert (site.pages, site.critical, site.unhealthy) == ([], set(), set())
        await renumber_server_of_zone(zone, alerts)
        assert (site.pages, site.critical, site.unhealthy) == ([], set(), set())
