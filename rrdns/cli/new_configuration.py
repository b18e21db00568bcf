"""The options and the output file of `init` and `import-zone`, which write a configuration."""

import os
from pathlib import Path

import click

from rrdns.config.document import Scalar
from rrdns.config.hostnames import host_name
from rrdns.config.scalars import checked_address
from rrdns.model.errors import RrdnsError
from rrdns.model.names import Name

pool_option = click.option(
    "--pool",
    is_flag=True,
    help="Put all nodes behind all MX names, even if their preferences differ. Only for nodes that"
    " are interchangeable: a backup MX that forwards to another would bounce mail.",
)
output_option = click.option(
    "-o",
    "--output",
    metavar="FILE",
    type=click.Path(readable=False),
    help="Write the configuration to FILE, which must not exist.  [default: standard output]",
)


def parse_nameservers(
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


def check_is_new(output: str | None) -> None:
    """Raise RrdnsError if the output file exists."""
    if output is not None and os.path.lexists(output):
        command = click.get_current_context().info_name
        raise RrdnsError(f"{output} exists, and {command} overwrites nothing: name another file")


def create(path: Path, configuration: str) -> None:
    """Write a new file; raises OSError if it exists or cannot be written."""
    file = path.open("x", encoding="utf-8")
    try:
        with file:
            file.write(configuration)
    except OSError:
        # Remove the partial file, or the next run would refuse to overwrite it.
        path.unlink()
        raise
