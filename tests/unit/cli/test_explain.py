"""Tests `rrdns explain`, both with a running server and with --offline."""

from pathlib import Path

import pytest
from support.stages.control_stub import ControlStub
from support.stages.verbs import Rrdns

EXPLAIN = "/api/v1/explain?name=mx1.example.com.&type=A"


def test_explain_queries_the_running_server(rrdns: Rrdns, stub: ControlStub) -> None:
    stub.replies["GET", EXPLAIN] = (200, {"text": ["mx1.example.com. A: NOERROR", "host: ..."]})
    result = rrdns("explain", "MX1.example.com", "a")
    assert (result.exit_code, result.stderr) == (0, "")
    assert result.stdout == "mx1.example.com. A: NOERROR\nhost: ...\n"


def test_without_a_server_explain_suggests_the_alternative(rrdns: Rrdns, config_path: Path) -> None:
    result = rrdns("explain", "mx1.example.com", "A")
    assert (result.exit_code, result.stdout) == (1, "")
    (line,) = result.stderr.splitlines()
    assert "no server runs at" in line
    assert line.endswith("; --offline uses the configuration instead")


def test_explain_shows_the_answer_of_a_host(rrdns: Rrdns) -> None:
    result = rrdns("explain", "MX1.example.com", "a", "--offline")
    assert (result.exit_code, result.stderr) == (0, "")
    for word in ("mx1.example.com.", "192.0.2.11", "192.0.2.21"):
        assert word in result.stdout


def test_explain_takes_internationalised_names_and_numbered_types(rrdns: Rrdns) -> None:
    assert "mx2.example.com." in rrdns("explain", "bücher.test", "TYPE15", "--offline").stdout


@pytest.mark.parametrize(
    ("name", "rrtype", "word"), [("a..b", "A", "empty label"), ("a.test", "AA", "record type")]
)
def test_explain_rejects_an_invalid_query(rrdns: Rrdns, name: str, rrtype: str, word: str) -> None:
    result = rrdns("explain", name, rrtype, "--offline")
    assert result.exit_code == 2
    assert word in result.stderr
