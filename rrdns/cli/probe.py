"""The command `rrdns probe`: checks a node once, as the server does, and shows the dialogue."""

import asyncio
import ipaddress
import sys
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

import click

from rrdns.cli import client
from rrdns.cli.completion import complete_nodes
from rrdns.cli.options import config_option, json_option, print_json
from rrdns.config.files.loader import load
from rrdns.health.state import new_state
from rrdns.model.errors import RrdnsError
from rrdns.model.targets import Check, CheckKind, Memory, ProbeResult, Target
from rrdns.prober.agent_check import check_agent
from rrdns.prober.certificate_check import probe_hosts
from rrdns.prober.command_check import CommandRunner, check_command
from rrdns.prober.helo_name import full_host_name
from rrdns.prober.probe import Transcript
from rrdns.prober.transaction_check import check_transaction
from rrdns.web.check_results import result_sentence
from rrdns.web.targets import ConfiguredTargets, Subject, checked, read_document
from rrdns.web.words import tested_text

EXIT_FAILED = 1
_TARGETS_AT_ONCE = 100


class CheckRun(NamedTuple):
    """The outcome and the transcript of one check."""

    kind: CheckKind
    result: ProbeResult
    transcript: Transcript

    @property
    def has_failed(self) -> bool:
        """Whether the node failed the check, or the fast check did not get through."""
        return not self.result.ok if self.kind is CheckKind.FAST else self.result.reason.is_failure


@click.command()
@click.argument("node", metavar="NODE|ADDRESS", shell_complete=complete_nodes)
@json_option
@config_option()
@click.pass_obj
def probe(path: str, node: str, as_json: bool) -> None:
    """Run all health checks once for each address of NODE, and show each dialogue.

    NODE is a configured node, or a host with its own addresses. A configured ADDRESS is checked
    with its own settings, and any other ADDRESS with the defaults under `health`. Lines are marked
    > for sent, < for received and * for remarks. A node fails for accepting a sample, or for
    refusing the control message or the postmaster, only if the running server has seen it do
    otherwise before.

    Exit 0: no check failed, 1: a check failed.

    \b
    Examples: rrdns probe server1
              rrdns probe 192.0.2.11
    """
    subjects = _find(_checked(path), node)
    targets = [subject.target for subject in subjects]
    runs = asyncio.run(run_checks(targets, client.status_if_running(path)))
    results = list(zip(subjects, runs, strict=True))
    failed = any(probed.has_failed for _, checks in results for probed in checks)
    if as_json:
        print_json({"ok": not failed, "addresses": [_address_entry(*each) for each in results]})
    else:
        for subject, checks in results:
            if not checks:
                click.echo(f"{subject}: not probed, because its health settings have `check: none`")
            for probed in checks:
                _show(subject, probed)
    if failed:
        sys.exit(EXIT_FAILED)


def _checked(path: str) -> ConfiguredTargets:
    """Return the configured targets; if the file is invalid, get them from the running server."""
    try:
        return checked(load(path, tolerant=True).config)
    except RrdnsError as error:
        try:
            document = client.fetch(client.find_server(path, warn=False), "/api/v1/targets")
        except RrdnsError:
            raise error from None
        client.warn_of_file(error)
        return read_document(document)


def _find(config: ConfiguredTargets, name: str) -> list[Subject]:
    try:
        address = str(ipaddress.ip_address(name))
    except ValueError:
        return _find_node(config, name)
    # Several nodes or roles can share one target. Probe it only once.
    distinct: dict[Target, Subject] = {}
    for subject in config.subjects:
        if subject.target.address == address:
            distinct.setdefault(subject.target, subject)
    subjects = list(distinct.values())
    return subjects or [Subject("", "", Target(address, config.defaults))]


def _find_node(config: ConfiguredTargets, name: str) -> list[Subject]:
    wanted = name.removesuffix(".")
    subjects = [subject for subject in config.subjects if subject.node == wanted]
    if not subjects:
        nodes = ", ".join(config.nodes)
        raise RrdnsError(f"{config.path} has no node {name!r}; its nodes are: {nodes}")
    return subjects


async def run_checks(
    targets: Sequence[Target], status: Mapping[str, Any] | None
) -> list[list[CheckRun]]:
    """Run all checks of each target once; `status` has what the running server remembers."""
    memories = {
        node["address"]: Memory(
            refused=frozenset(node.get("refused_samples", ())),
            control="control" in node.get("accepted_before", ()) or None,
            postmaster="postmaster" in node.get("accepted_before", ()),
        )
        for node in (status["nodes"] if status else ())
    }
    helo = await asyncio.to_thread(full_host_name)
    runner, at_once = CommandRunner(), asyncio.Semaphore(_TARGETS_AT_ONCE)

    async def check(target: Target) -> list[CheckRun]:
        async with at_once:
            return await _check(target, helo, runner, memories.get(target.address, Memory()))

    return await asyncio.gather(*map(check, targets))


async def _check(
    target: Target, helo: str | None, runner: CommandRunner, memory: Memory
) -> list[CheckRun]:
    settings = target.settings
    probed = []
    if settings.check is not Check.NONE:
        lines: Transcript = []
        result = await probe_hosts(target, helo=helo, transcript=lines)
        probed.append(CheckRun(CheckKind.FAST, result, lines))
    # As in the server, skip the transaction check if the fast check failed.
    if settings.transaction and all(each.result.ok for each in probed):
        lines = []
        state = replace(new_state(settings, 0.0), memory=memory)
        result = await check_transaction(target, state, helo, dict, lines)
        result = result.suspected if result.suspected and result.by_memory else result
        probed.append(CheckRun(CheckKind.TRANSACTION, result, lines))
    if settings.agent:
        lines = []
        result = await check_agent(target, lines)
        probed.append(CheckRun(CheckKind.AGENT, result, lines))
    if settings.command:
        lines = []
        result = await check_command(target, runner, lines)
        probed.append(CheckRun(CheckKind.COMMAND, result, lines))
    return probed


def _address_entry(subject: Subject, checks: list[CheckRun]) -> dict[str, Any]:
    return {
        "node": subject.node or None,
        "role": subject.role or None,
        "address": subject.target.address,
        "port": subject.target.settings.port,
        "checks": [_check_entry(probed) for probed in checks],
    }


def _check_entry(probed: CheckRun) -> dict[str, Any]:
    result = probed.result
    caution, caution_text = result.warning or (None, "")
    return {
        "check": probed.kind,
        "ok": not probed.has_failed,
        "result": result.reason,
        "phase": result.phase,
        "code": result.code,
        "text": result.text,
        "tested": list(result.tested),
        "seconds": dict(result.seconds),
        "warning": None if caution is None else {"warning": caution, "text": caution_text},
        "transcript": [
            {"seconds": line.seconds, "direction": line.direction, "text": line.text}
            for line in probed.transcript
        ],
    }


def _show(subject: Subject, probed: CheckRun) -> None:
    result = probed.result
    caution, caution_text = result.warning or (None, "")
    outcome = str(result.reason) + (f" in {result.phase}" if result.phase else "")
    if probed.kind is CheckKind.FAST:
        click.echo(f"{subject}: {outcome}")
    else:
        click.echo(f"{subject.labelled(probed.kind)}: {outcome}")
    for line in probed.transcript:
        click.echo(f"  {line.seconds * 1000:8.1f} ms {line.direction} {line.text}")
    phases = (f"{phase} {seconds * 1000:.1f} ms" for phase, seconds in result.seconds.items())
    click.echo(f"  phases: {', '.join(phases) or 'none was reached'}")
    if probed.has_failed:
        click.echo(f"  failed: {result_sentence(probed.kind, result)}")
    elif result.ok:
        click.echo(f"  {tested_text(result.tested)}")
    if caution is not None:
        click.echo(f"  warning: {caution}: {caution_text}")
