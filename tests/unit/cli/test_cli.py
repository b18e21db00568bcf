"""Tests the command line as a whole: --help, --version, and one-line error messages."""

import io
import re
import sys
from pathlib import Path

import click
import pytest
from support.stages.verbs import Rrdns

from rrdns import __version__, cli
from rrdns.cli import SUBCOMMANDS
from rrdns.process.version import version
from rrdns.server.extensions import available


def test_version(rrdns: Rrdns) -> None:
    told = version(Path(__file__).parents[3])
    assert told.startswith(__version__)
    assert rrdns("--version").stdout == f"rrdns {told} (executor {available()})\n"


def test_help_lists_every_command_with_its_summary(rrdns: Rrdns) -> None:
    lines = rrdns("--help").stdout.splitlines()
    for verb in SUBCOMMANDS:
        (line,) = [line for line in lines if line.startswith(f"  {verb} ")]
        assert line.endswith(".")


def test_the_help_has_examples(rrdns: Rrdns) -> None:
    _, _, rest = rrdns("--help").stdout.partition("Examples: ")
    examples = re.findall(r"rrdns ([\w-]+)", rest.partition("\n\n")[0])
    assert len(examples) == 3
    assert set(examples) <= set(SUBCOMMANDS)


@pytest.mark.parametrize("verb", SUBCOMMANDS)
def test_every_verb_has_help_with_an_example(rrdns: Rrdns, verb: str) -> None:
    result = rrdns(verb, "--help")
    assert result.exit_code == 0
    assert re.search(rf"Examples?: rrdns {verb}\b", result.stdout)
    # These commands have no --config: `demo` brings its own configuration, `init` and `import-zone`
    # generate one, and the rest need none.
    without = ("demo", "init", "import-zone", "completion", "schema")
    assert ("--config FILE" in result.stdout) is (verb not in without)


def test_an_unknown_verb_is_a_usage_error(rrdns: Rrdns) -> None:
    result = rrdns("serv")
    assert result.exit_code == 2
    assert "No such command 'serv'" in result.stderr


def test_a_locale_of_eight_bits_loses_characters_and_nothing_else(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    octets = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(octets, encoding="latin-1"))
    monkeypatch.setattr(cli, "cli", lambda prog_name: click.echo(f"{prog_name} \u2026"))
    cli.main()
    assert octets.getvalue() == b"rrdns ?\n"
