"""`rrdns schema` describes each key as the manual does."""

import json

from click.testing import CliRunner

from rrdns.cli import cli
from tools import key_descriptions


def printed_schema():
    return json.loads(CliRunner().invoke(cli, ["schema"]).stdout)


def undescribed(part):
    if isinstance(part, dict):
        keys = part.get("properties", {})
        yield from (key for key, value in keys.items() if not value.get("description"))
        part = list(part.values())
    for inner in part if isinstance(part, list) else ():
        yield from undescribed(inner)


def test_the_descriptions_are_those_of_the_manual():
    assert key_descriptions.FILE.read_text() == key_descriptions.text(), "run `make docs`"


def test_each_key_has_a_description():
    assert list(undescribed(printed_schema())) == []


def test_keys_of_one_name_get_the_description_of_their_own_section():
    definitions = printed_schema()["definitions"]
    for name, words in (("Health", "SMTP"), ("NodeProbe", "SMTP"), ("Agent", "agent")):
        assert words in definitions[name]["properties"]["port"]["description"]
