"""The `rrdns tlsa` command: compares hosts' TLSA records with their nodes' certificates."""

import asyncio
import sys
import time
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, NamedTuple

import click

from rrdns.cli import client
from rrdns.cli.options import config_option, json_option, print_json
from rrdns.config.files.loader import load
from rrdns.features.dane.matching import fitting
from rrdns.model.errors import RrdnsError
from rrdns.model.hosts import Host, Member, tlsa_text
from rrdns.model.names import to_text
from rrdns.model.targets import Check, ProbeResult
from rrdns.prober.helo_name import full_host_name
from rrdns.prober.probe import probe

EXIT_MISMATCH = 1


# Maps (host, record text) to the seconds since that TLSA record was first served.
Ages = Mapping[tuple[str, str], float]


class AddressResult(NamedTuple):
    """The result of probing one address of a host, with the TLSA records that it matches."""

    member: Member
    records: tuple[bytes, ...]
    result: ProbeResult
    has_certificate: bool

    def __str__(self) -> str:
        return f"{self.member.node} {self.member.target.address}"


@click.command()
@click.argument("host", required=False)
@json_option
@config_option()
@click.pass_obj
def tlsa(path: str, host: str | None, as_json: bool) -> None:
    """Compare the TLSA records of MX hosts with the certificates that their nodes present.

    Shows which nodes match each record, which records are unused, and whether a new key may be
    deployed now. Without HOST, all hosts with `tlsa` are checked. Exit 1: a certificate matches no
    record, so senders that use DANE would not deliver to that node.

    \b
    Examples: rrdns tlsa
              rrdns tlsa mx1.example.com
    """
    config = load(path, tolerant=True).config
    wanted = None if host is None else host.lower().removesuffix(".") + "."
    hosts = [each for each in config.hosts() if each.tlsa and wanted in (None, to_text(each.name))]
    if not hosts:
        if host is None:
            raise RrdnsError("no host has `tlsa` records in the configuration")
        raise RrdnsError(f"the host {host} has no `tlsa` records in the configuration")
    ages = _ages(path)
    failed, entries = False, []
    for each in hosts:
        probed = asyncio.run(_probe_all(each))
        if as_json:
            entries.append(_host_entry(each, probed, ages))
        else:
            click.echo("\n".join(_lines(each, probed, ages)))
        failed = failed or any(shown.has_certificate and not shown.records for shown in probed)
    if as_json:
        print_json({"ok": not failed, "hosts": entries})
    if failed:
        sys.exit(EXIT_MISMATCH)


def _ages(path: str) -> Ages:
    """Return how long the running server has served each record; empty without a server."""
    try:
        records = client.fetch_status(client.find_server(path)).get("tlsa", [])
    except RrdnsError:
        return {}
    now = time.time()
    return {(each["host"], each["record"]): now - each["since"] for each in records}


async def _probe_all(host: Host) -> list[AddressResult]:
    helo = await asyncio.to_thread(full_host_name)
    return await asyncio.gather(*(_probe(host, member, helo) for member in host.members))


async def _probe(host: Host, member: Member, helo: str | None) -> AddressResult:
    name = to_text(host.name).removesuffix(".")
    settings = replace(member.target.settings, check=Check.STARTTLS, verify=False)
    target = replace(member.target, settings=settings, server_name=name)
    chain: list[bytes] = []
    result = await probe(target, helo=helo, certificates=chain)
    return AddressResult(member, fitting(host.tlsa, chain, name, time.time()), result, bool(chain))


def _host_entry(host: Host, probed: list[AddressResult], ages: Ages) -> dict[str, Any]:
    name = to_text(host.name)
    return {
        "host": name,
        "ttl": host.ttl_seconds,
        "records": [
            {"record": text, "age": ages.get((name, text))} for text in map(tlsa_text, host.tlsa)
        ],
        "addresses": [
            {
                "node": shown.member.node,
                "address": shown.member.target.address,
                "result": shown.result.reason,
                "certificate": shown.has_certificate,
                "matches": [tlsa_text(record) for record in shown.records],
            }
            for shown in probed
        ],
    }


def _lines(host: Host, results: list[AddressResult], ages: Ages) -> Iterator[str]:
    name, unused = to_text(host.name), []
    yield name
    for record in host.tlsa:
        users = [str(shown) for shown in results if record in shown.records]
        yield f"  {tlsa_text(record)}: {', '.join(users) or 'matches no node'}"
        if not users:
            unused.append(record)
    for shown in results:
        if not shown.has_certificate:
            yield f"  {shown}: no certificate to compare ({shown.result.reason})"
        elif not shown.records:
            yield f"  {shown}: MISMATCH, senders that use DANE do not deliver there"
    if not unused:
        yield "  before you deploy the new key, add its TLSA record and wait for two TTLs"
        return
    age = min(ages.get((name, tlsa_text(record)), -1.0) for record in unused)
    left = round(2 * host.ttl_seconds - age)
    if age < 0:
        yield "  new key: its record is not served yet; run rrdns reload first"
    elif left > 0:
        yield f"  new key: wait {left} s until all caches have its record"
    else:
        yield "  new key: may be deployed now"
