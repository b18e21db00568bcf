"""The `rrdns explain` command: explains an answer, from the running server or offline."""

from typing import Any

import click

from rrdns.cli.completion import complete_names, complete_types
from rrdns.cli.options import DomainName, RecordType, config_option, json_option, print_json
from rrdns.model.errors import ControlError
from rrdns.model.names import Name, to_text
from rrdns.model.rrtypes import type_text
lazy from rrdns.cli import client
lazy from rrdns.config.files.loader import load
lazy from rrdns.dns.explain import explain as explain_answer
lazy from rrdns.selection.snapshot import make_snapshot


@click.command()
@click.argument("name", type=DomainName(), shell_complete=complete_names)
@click.argument("rrtype", type=RecordType(), metavar="TYPE", shell_complete=complete_types)
@click.option(
    "--offline",
    is_flag=True,
    help="Use only the configuration, and assume that every address is healthy.",
)
@json_option
@config_option()
@click.pass_obj
def explain(path: str, name: Name, rrtype: int, offline: bool, as_json: bool) -> None:
    """Show the answer that a query for NAME and TYPE would get from the running server, and why.

    Shows the zone, the host and its policy. For each address it shows whether it is in rotation,
    and the override or health check result that decided this. For MX, it shows this for each MX
    name that is a host. With --offline, the server is not contacted and no health checks run.

    \b
    Examples: rrdns explain mx1.example.com A
              rrdns explain customer.test MX --offline
    """
    document = _from_file(path, name, rrtype) if offline else _from_server(path, name, rrtype)
    if as_json:
        print_json(document)
        return
    for line in document["text"]:
        click.echo(line)


def _from_file(path: str, name: Name, rrtype: int) -> dict[str, Any]:
    snapshot = make_snapshot(load(path, tolerant=True).config, {})
    explanation = explain_answer(snapshot, name, rrtype)
    return {**explanation.as_dict(), "text": explanation.lines()}


def _from_server(path: str, name: Name, rrtype: int) -> dict[str, Any]:
    try:
        return client.fetch_explanation(client.find_server(path), to_text(name), type_text(rrtype))
    except ControlError as error:
        raise ControlError(f"{error}; --offline uses the configuration instead") from None
