"""The command `rrdns schema`."""

import click

from rrdns.cli.options import print_json
from rrdns.config.json_schema import json_schema
from rrdns.config.schema import root_model
from rrdns.features.domain_sources.schema import Item


@click.command()
def schema() -> None:
    """Print the JSON Schema of the configuration, for editors and linters.

    It covers keys, types and most ranges. Only `rrdns check-config` checks that the sections and
    files are consistent.

    \b
    Example: rrdns schema > rrdns.schema.json
    """
    print_json(json_schema(root_model(Item)))
