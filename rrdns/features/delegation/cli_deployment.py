"""The checks of `rrdns doctor` beyond DNS: nodes, peers and notification channels."""

import asyncio
from collections.abc import Iterator

from rrdns.cli import client
from rrdns.dns.client.direct import query_server
from rrdns.dns.client.own_addresses import is_this_one
from rrdns.features.delegation.expected import Expected
from rrdns.features.delegation.report import Code, Finding, PassedCheck, Result, SkippedCheck
from rrdns.model.errors import RrdnsError, Severity
from rrdns.model.names import ROOT
from rrdns.model.rrtypes import SOA
from rrdns.model.settings import Config, Endpoint
from rrdns.model.targets import Check, Reason, Target
from rrdns.prober.certificate_check import probe_hosts
from rrdns.prober.helo_name import full_host_name
from rrdns.web.view import uses

_PROBES_AT_ONCE = 100


async def check_nodes(config: Config) -> list[Result]:
    """Run the fast health check once for each address, except those with `check: none`."""
    helo = await asyncio.to_thread(full_host_name)
    at_once = asyncio.Semaphore(_PROBES_AT_ONCE)

    async def check(node: str, target: Target) -> Result:
        async with at_once:
            result = await probe_hosts(target, helo=helo)
        place = f"{target.address} port {target.settings.port}"
        if result.ok:
            return PassedCheck(node, f"{place} passes the {target.settings.check} check")
        if result.reason is Reason.LOCAL:
            return SkippedCheck(node, f"this machine cannot open a connection to {place}")
        text = f"{place} fails its check: {result.reason} in {result.phase or 'connect'}"
        remedy = (
            f"`rrdns probe {node}` shows the dialogue. If the node works, allow this machine's"
            f" connections to port {target.settings.port}; many hosting providers block them."
        )
        return Finding(Code.NODE_UNREACHABLE, node, text, remedy)

    nodes = {use.target: use.node for use in uses(config)}
    checked = (target for target in nodes if target.settings.check is not Check.NONE)
    return await asyncio.gather(*(check(nodes[target], target) for target in checked))


async def check_peers(path: str, config: Config, expected: Expected) -> list[Result]:
    """Check that peers are configured and respond.

    If the local server is running, also report the peers whose answers differ from its own.
    """
    peers = [each for each in config.other_servers if not is_this_one(each, config.server.listen)]
    if not config.other_servers:
        has_several = any(len(zone.nameservers) > 1 for zone in expected.zones)
        if has_several and config.cluster is None and config.transfers is None:
            text = "no peers are configured, so the answers of the name servers are not compared"
            remedy = "List the addresses of all name servers under `peers`."
            return [Finding(Code.PEERS_MISSING, "peers", text, remedy, Severity.WARNING)]
        return []
    differing = await asyncio.to_thread(_differing_peers, path)
    apex = expected.zones[0].apex if expected.zones else ROOT

    async def check(peer: Endpoint) -> Result:
        if await query_server(peer, apex, SOA) is None:
            remedy = "Start that server, open its port to this machine, or correct the address."
            return Finding(Code.PEER_UNREACHABLE, str(peer), "the peer does not answer", remedy)
        if differing & {str(peer), peer.address}:
            text = "the peer's answers differ from this server's"
            remedy = (
                "`rrdns compare` lists the differences. Give both servers the same configuration."
            )
            return Finding(Code.PEER_DIFFERS, str(peer), text, remedy, Severity.WARNING)
        return PassedCheck(str(peer), "the peer answers")

    return await asyncio.gather(*map(check, peers))


def _differing_peers(path: str) -> set[str]:
    try:
        status = client.fetch_status(client.find_server(path, warn=False))
    except RrdnsError:
        # No running server is not an error: `rrdns doctor` may be run on any machine.
        return set()
    return {each["address"] for each in status["other_servers"] if each["state"] == "differs"}


def check_notifications(config: Config) -> Iterator[Result]:
    """Check that the configuration has a notification channel."""
    if config.alerts != type(config.alerts)():
        yield PassedCheck("alerts", "a channel is configured; test it with `rrdns alerts --test`")
    else:
        text = "no notification channel is configured, so rrdns cannot report outages"
        remedy = "Add a channel under `alerts`, and try it with `rrdns alerts --test`."
        yield Finding(Code.NO_NOTIFICATION, "alerts", text, remedy, Severity.WARNING)
