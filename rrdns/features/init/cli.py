"""The command `rrdns init`."""

import asyncio
import os
from pathlib import Path

import click

from rrdns.cli.options import CustomerName, json_option, print_json
from rrdns.config.document import Scalar
from rrdns.config.hostnames import host_name
from rrdns.config.scalars import checked_address
from rrdns.dns.client.resolver import ResolverUnavailableError, system_resolvers
from rrdns.features.audit.cli import Resolver
from rrdns.features.init import plan, text
from rrdns.features.init.lookup import Lookup
from rrdns.features.init.model import Survey
from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import RrdnsError, UnreadableError
from rrdns.model.names import Name, to_text


def _nameservers(
    _ctx: click.Context, _option: click.Parameter, values: tuple[str, ...]
) -> dict[Name, tuple[str, ...]]:
    """Parse each NAME or NAME=ADDRESS; a repeated name collects its addresses."""
    servers: dict[Name, tuple[str, ...]] = {}
    for value in values:
        written, has_address, address = value.partition("=")
        try:
            name = host_name(Scalar(written, "str"))
            new = [checked_address(address)] if has_address else []
        except ValueError as error:
            raise click.BadParameter(str(error)) from None
        servers[name] = tuple(dict.fromkeys([*servers.get(name, ()), *new]))
    return servers


@click.command()
@click.argument("domain", type=CustomerName())
@click.option(
    "--resolver",
    metavar="ADDRESS[:PORT]",
    type=Resolver(),
    help="The resolver for these lookups and for monitoring the delegation later.  [default: this"
    " machine's]",
)
@click.option(
    "--nameserver",
    "nameservers",
    metavar="NAME[=ADDRESS]",
    multiple=True,
    callback=_nameservers,
    help="A machine that will run rrdns; repeat it for each. Without ADDRESS, the name is looked"
    " up.  [default: ns1 and ns2 in the parent zone, without addresses]",
)
@click.option(
    "--pool",
    is_flag=True,
    help="Put all nodes behind all MX names, even if their preferences differ. Only for nodes that"
    " are interchangeable: a backup MX that forwards to another would bounce mail.",
)
@click.option(
    "-o",
    "--output",
    metavar="FILE",
    type=click.Path(readable=False),
    help="Write the configuration to FILE, which must not exist.  [default: standard output]",
)
@json_option
def init(
    domain: Name,
    resolver: Endpoint | None,
    nameservers: dict[Name, tuple[str, ...]],
    output: str | None,
    *,
    pool: bool,
    as_json: bool,
) -> None:
    """Write a configuration from a domain's present MX records.

    The addresses of the MX hosts of DOMAIN become the nodes. Each host returns the nodes of its MX
    preference, or all nodes with --pool.
    Prints the changes for the parent zone, and changes nothing in DNS itself.
    Exit 0: written, 1: FILE exists or DOMAIN has no usable MX host, 2: a lookup failed.

    \b
    Examples: rrdns init example.com --pool -o rrdns.yaml
              rrdns init example.com --nameserver ns1.example.com=198.51.100.53 \\
                --nameserver ns2.example.com=203.0.113.53 -o rrdns.yaml
    """
    if output is not None and os.path.lexists(output):
        raise RrdnsError(f"{output} exists, and init overwrites nothing: name another file")
    lookup = Lookup((resolver,) if resolver else system_resolvers())
    try:
        survey = asyncio.run(lookup.survey(domain, nameservers, is_pool=pool))
    except ResolverUnavailableError as error:
        raise UnreadableError(str(error)) from None
    configuration = text.configuration(survey, resolver)
    if output is not None:
        _create(Path(output), configuration)
    if as_json:
        print_json(_document(survey, output, configuration))
    elif output is None:
        click.echo(configuration)
        click.echo(text.instructions(survey), err=True)
    else:
        click.echo(f"Wrote {output}. Edit its CHANGE lines.\n\n{text.instructions(survey)}")
    for warning in plan.warnings(survey):
        click.echo(f"warning: {warning}", err=True)


def _create(path: Path, configuration: str) -> None:
    file = path.open("x", encoding="utf-8")
    try:
        with file:
            file.write(configuration)
    except OSError:
        # Remove the partial file, or the next `rrdns init` would refuse to overwrite it.
        path.unlink()
        raise


def _document(survey: Survey, output: str | None, configuration: str) -> dict[str, object]:
    changes = plan.changes(survey)
    return {
        "ok": True,
        "changed": output is not None,
        "file": output,
        "configuration": configuration,
        "remove": [record._asdict() for record in changes.remove],
        "add": [record._asdict() | {"ttl": text.TTL_SECONDS} for record in changes.add],
        "signed_parents": [to_text(parent) for parent in survey.signed_parents],
        "warnings": list(plan.warnings(survey)),
    }
