"""No routine job of docs/operations.md sends a page, or makes the status critical.

A name server's reboot sends no page either. `/healthz` never fails.
"""

import asyncio
import json
import os
import re
import shlex
import shutil
import signal
import time
from asyncio.subprocess import PIPE, STDOUT
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path

import pytest
import yaml
from support.machines.programs import require_program
from support.servers.forking import RRDNS
from support.servers.go_live import DOCS, SERVERS, Installation, block, installation
from support.waiting import until

_, *_SECTIONS = re.split(r"^## ", (DOCS / "operations.md").read_text(), flags=re.MULTILINE)
SECTIONS = dict(section.split("\n", 1) for section in _SECTIONS)
ALL = ("filter1", "filter2", "filter3")


def _scripts(text: str) -> list[str]:
    return re.findall(r"^```sh operator\n(.*?)^```", text, re.DOTALL | re.MULTILINE)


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
    single, rolling = _scripts(text)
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


async def add_and_remove(site: Installation, _text: str) -> None:
    await _set_node(site, "filter4", "192.0.2.41")
    await site.until_returned(*ALL, "filter4")
    await site.servers[0].run("node", "drain", "filter4", "--wait")
    await _set_node(site, "filter4", None)
    await site.servers[0].run("node", "undrain", "filter4")
    await _set_node(site, "filter3", "192.0.2.32")


async def add_mx_name(site: Installation, _text: str) -> None:
    parent = site.servers[0].root.with_name("parent")
    before = (parent / "zone0").read_text()

    async def publish(*records: str) -> None:
        (parent / "zone0").write_text(before + "".join(f"mx5 1 {each}\n" for each in records))
        os.kill(int((parent / "nsd.pid").read_text()), signal.SIGHUP)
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
        script = script.replace("/root/", f"{server.root}/")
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

    async def ssh(_systemctl: str, verb: str, *_units: str) -> None:
        if verb == "stop":
            await second.stop()
            for directory in ("etc/rrdns", "var/lib/private/rrdns"):
                shutil.rmtree(second.root / directory)
        else:
            # The servers' files differ in their paths, so the copy is edited.
            assert second.path.read_text() == first.path.read_text()
            second.path.write_text(json.dumps(second.config))
            await second.start()

    (script,) = _scripts(text)
    script = script.replace(" /", f" {first.root}/").replace('"$server":', str(second.root))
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
    "Add or remove a node": add_and_remove,
    "Add an MX name": add_mx_name,
    "Rotate the peers' key": rotate_key,
    "Back up and restore": back_up_and_restore,
    "Add a name server, or bring one up to date": add_name_server,
    "Upgrade": upgrade,
}


def test_each_job_of_the_manual_is_covered() -> None:
    assert SECTIONS.keys() == {*JOBS, "If something is wrong"}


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
        await reboot_name_server(site)
        silent = f"the name server {SERVERS['ns2']} does not answer"
        assert (site.pages, site.critical, site.unhealthy) == ([], {silent}, set())
        site.critical.clear()
        history = await site.servers[0].run("history")
        assert re.findall("outage|degraded|fail", history) == [], history

        # The same loss of IPv6 does page if nobody planned it.
        await site.switch_off(*site.addresses("filter2"))
        await until(lambda: all(server.pages for server in site.servers), "a page")
        await site.until(lambda _: site.critical, "a critical status")
