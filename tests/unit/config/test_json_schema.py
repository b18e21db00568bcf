"""Tests, with the jsonschema library, that the JSON Schema agrees with rrdns's own validation."""

from pathlib import Path
from typing import Annotated, Any

import pytest
import yaml
from jsonschema import Draft7Validator

from rrdns.config.fields import Port, Text
from rrdns.config.json_schema import json_schema
from rrdns.config.schema import root_model
from rrdns.config.schema_reader import BeforeValidator, Model
from rrdns.config.validation import check
from rrdns.features.domain_sources.schema import Item
from rrdns.model.errors import Severity
from rrdns.model.texts import in_utf_8
from tools.fences import of

ROOT = Path(__file__).parents[3]
SCHEMA = json_schema(root_model(Item))
VALIDATOR = Draft7Validator(SCHEMA)
FILES = sorted([*ROOT.glob("config/*.yaml"), *ROOT.glob("tests/config/good/*.yaml")])
TEXTS = {str(file.relative_to(ROOT)): in_utf_8(file.read_bytes()).decode() for file in FILES}
TEXTS |= {str(fence): fence.text for fence in of("yaml", "")}
VALUES = ["null", "true", "false", "0", "25", "1.5", "5s", "50%", "word", "auto", "'off'", "1MiB"]
VALUES += ["192.0.2.1", "'192.0.2.1:53'", "[]", "[word]", "[192.0.2.1]", "{}", "a@b.example"]


def schema_errors(text):
    # Convert all YAML keys to strings, because JSON has no other keys.
    def with_text_keys(tree):
        if isinstance(tree, dict):
            return {str(key): with_text_keys(value) for key, value in tree.items()}
        if isinstance(tree, list):
            return [with_text_keys(item) for item in tree]
        return tree

    return [error.message for error in VALIDATOR.iter_errors(with_text_keys(yaml.safe_load(text)))]


def is_read(text):
    return all(each.severity is not Severity.ERROR for each in check("a.yaml", text, Item).problems)


def test_it_is_a_schema():
    Draft7Validator.check_schema(SCHEMA)


@pytest.mark.parametrize("name", TEXTS)
def test_shipped_documented_and_good_configurations_are_valid(name):
    assert schema_errors(TEXTS[name]) == []


@pytest.mark.parametrize(
    ("definition", "template"),
    [
        (None, "{%s}"),
        ("Server", "server: {%s}"),
        ("Health", "health: {%s}"),
        ("Transaction", "health: {transaction: {%s}}"),
        ("Node", "nodes: {a: {%s}}"),
        ("Zone", "zones: {a: {%s}}"),
        ("Host", "zones: {a: {hosts: {b: {%s}}}}"),
        ("Item", "domains: [{%s}]"),
        ("Alerts", "alerts: {%s}"),
        ("Audit", "audit: {%s}"),
        ("Sources", "sources: {%s}"),
        ("Transfers", "transfers: {%s}"),
    ],
)
def test_every_value_that_the_reader_accepts_is_valid(definition, template):
    keys = (SCHEMA["definitions"][definition] if definition else SCHEMA)["properties"]
    texts = [template % f"{key}: {value}" for key in keys for value in VALUES]
    accepted = list(filter(is_read, texts))
    assert len(accepted) > len(keys)
    assert list(filter(schema_errors, accepted)) == []


@pytest.mark.parametrize(
    "text",
    [
        "helth: {}",
        "health: {intervall: 3s}",
        "health: {interval: soon}",
        "health: {port: 65536}",
        "health: {port: '25'}",
        "health: {check: ping}",
        "health: {verify: 'true'}",
        "health: {command: /bin/true}",
        "health: {transaction: {samples: [spam]}}",
        "server: {listen: 192.0.2.1}",
        "server: {udp_workers: many}",
        "nodes: {a: {primary: {b: c}}}",
        "profiles: {a: {mx: none}}",
        "domains: [{sql: {querry: x}}]",
        "transfers: {max_octets: 1GB}",
    ],
)
def test_both_refuse_a_mistake(text):
    assert not is_read(text)
    assert schema_errors(text)


def test_a_switch_is_listed_after_the_mapping_whose_errors_editors_should_report():
    mapping, switch, _ = SCHEMA["definitions"]["Health"]["properties"]["transaction"]["anyOf"]
    assert {"$ref": "#/definitions/Transaction"} in mapping["anyOf"]
    assert True in switch["enum"]


def test_classes_of_one_name_keep_their_own_keys_and_short_forms_are_allowed():
    def part(annotation):
        return type("PartModel", (Model,), {"__annotations__": {"key": annotation}})

    class Whole(Model):
        one: part(Port)
        two: Annotated[part(Text), BeforeValidator(lambda value: value)]
        free: Any = None

    validator = Draft7Validator(json_schema(Whole))
    assert validator.is_valid({"one": {"key": 25}, "two": {"key": "text"}, "free": [{}]})
    assert validator.is_valid({"one": {"key": 25}, "two": "short"})
    assert not validator.is_valid({"one": {"key": "text"}, "two": "short"})
