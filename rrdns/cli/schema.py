"""The command `rrdns schema`."""

import json
from importlib.resources import files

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
    document = json_schema(root_model(Item))
    # `make docs` generates this file from the tables of docs/configuration.md.
    descriptions = json.loads((files("rrdns.config") / "descriptions.json").read_bytes())
    for name, part in {"": document, **document["definitions"]}.items():
        texts, keys = descriptions.get(name, {}), part["properties"]
        part["properties"] = {key: {"description": texts.get(key, "")} | keys[key] for key in keys}
    print_json(document)
