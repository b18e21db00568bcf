"""Tests the size and nesting limits of a configuration file."""

import json
from copy import deepcopy
from functools import partial

import pytest
import yaml

from rrdns.config import document
from rrdns.config.document import read_document


def errors(text):
    return [str(problem) for problem in read_document("rrdns.yaml", text)[1]]


def test_aliases_of_generated_files_pass():
    text = "a: &zone [" + "x, " * 50 + "]\n" + "".join(f"b{n}: *zone\n" for n in range(1000))
    parsed, problems = read_document("rrdns.yaml", text)
    assert problems == []
    assert parsed.tree["b999"] == parsed.tree["a"]


def test_an_aliased_text_counts_by_its_length():
    (error,) = errors("a: &text " + "x" * 1_000_000 + "\nb: [" + "*text, " * 100 + "]")
    assert error.endswith(
        "the YAML aliases expand to more than the limit of 1,000,000 keys and values"
    )


def test_nesting_through_aliases_counts():
    def chain(length):
        return "a0: &a0 x\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}]\n" for n in range(length))

    assert errors(chain(31)) == []
    assert errors(chain(1000)) == [
        "rrdns.yaml:33:12: nested deeper than 32 levels: no setting is that deep"
    ]


def test_a_large_file_is_not_parsed():
    (error,) = errors("[" * (32 * 1024 * 1024 + 1))
    assert error.startswith("rrdns.yaml:1:1: the file exceeds the size limit of 32 MiB")


def test_the_number_of_values_is_limited(monkeypatch):
    monkeypatch.setattr(document, "MAX_VALUES", 5)
    assert errors("a: [x, y]") == []
    assert errors("a: [x, y, z]") == [
        "rrdns.yaml:1:11: the file exceeds the limit of 5 keys and values"
    ]


@pytest.mark.parametrize(
    "dump",
    [
        json.dumps,
        partial(json.dumps, separators=(",", ":")),
        partial(json.dumps, indent=2),
        *(partial(yaml.safe_dump, default_flow_style=style) for style in (True, False, None)),
    ],
)
def test_too_many_values_are_refused_in_any_style(monkeypatch, dump):
    zone = {"addresses": ["2001:db8::1", "192.0.2.1"], "soa": {"mname": "ns1"}, "records": []}
    text = dump({f"zone{n}": deepcopy(zone) for n in range(50)}) + "\n# a, b, key: value" * 99
    monkeypatch.setattr(document, "MAX_VALUES", 601)
    assert errors(text) == []
    monkeypatch.setattr(document, "MAX_VALUES", 600)
    (error,) = errors(text)
    assert error.endswith(": the file exceeds the limit of 600 keys and values")
