"""The man pages match `--help` and the schema, are valid roff, and are included in the wheel."""

import os
import re
import subprocess
import sys
import zipfile
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner
from support.waiting import DEADLINE_SECONDS

from rrdns.cli import SUBCOMMANDS, cli
from rrdns.config import schema
from rrdns.config.schema_reader import Model
from rrdns.features.cluster import schema as cluster
from rrdns.features.domain_sources import command, sql, url
from rrdns.features.domain_sources import schema as kinds
from rrdns.features.secondaries import schema as transferschema
from tools.manual import ROOT, pages

PAGES = {path.name: path for path in pages()}


@pytest.fixture
def shown(require_program: Callable[[str], str], request: pytest.FixtureRequest) -> str:
    """A man page rendered as plain text, with long lines and no hyphenation."""
    text = Path(PAGES[request.param]).read_text()
    done = subprocess.run(
        [require_program("groff"), "-man", "-Tascii", "-rLL=400n", "-P-cbou"],
        input=f".nh\n{text}",
        capture_output=True,
        text=True,
        check=True,
        timeout=DEADLINE_SECONDS,
    )
    return done.stdout


def test_the_pages_match_the_generated_ones() -> None:
    for path, text in pages().items():
        assert path.read_text() == text, "run `make docs`"


@pytest.mark.parametrize("shown", ["rrdns.1"], indirect=True)
def test_every_verb_and_option_of_the_help_is_in_the_manual(shown: str) -> None:
    sections = dict(_sections(shown))
    for verb in ("", *SUBCOMMANDS):
        said = CliRunner().invoke(cli, [*verb.split(), "--help"], prog_name="rrdns").stdout
        listed = said.partition("Options:")[2].partition("Commands:")[0]
        options = re.findall(r"^  (-.*?)(?:  |$)", listed, re.MULTILINE)
        assert options
        for option in options:
            # Each option appears in the man page as it does in --help: -c, --config FILE
            place = sections[verb] if verb else shown.partition("COMMANDS")[0]
            assert option in place, verb


@pytest.mark.parametrize("shown", ["rrdns.1"], indirect=True)
def test_the_manual_has_the_commands_below_others(shown: str) -> None:
    assert "--ds-seen" in shown.partition("dnssec roll")[2].partition("dnssec withdraw")[0]


def _sections(shown: str) -> Iterator[tuple[str, str]]:
    parts = re.split(r"^   (\S+)$", shown, flags=re.MULTILINE)
    yield from zip(parts[1::2], parts[2::2], strict=True)


@pytest.mark.parametrize("shown", ["rrdns.yaml.5"], indirect=True)
def test_every_key_of_the_configuration_is_in_the_manual(shown: str) -> None:
    keys = dict(re.findall(r"^ {7}(\w+) \((.*)\)$", shown, re.MULTILINE))
    models = [
        one
        for module in (schema, transferschema, cluster, kinds, command, sql, url)
        for one in vars(module).values()
        if isinstance(one, type) and issubclass(one, Model)
    ]
    models.remove(schema.RootModel)
    models.remove(Model)
    assert set(keys) == {key for model in models for key in model.model_fields}
    headings = re.findall(r"^([A-Z_]+)$", shown, re.MULTILINE)
    assert {key.upper() for key in schema.RootModel.model_fields} <= set(headings)
    assert keys["fast_interval"] == "duration; default: 500ms"


@pytest.mark.parametrize("name", PAGES)
@pytest.mark.parametrize("lint", [("groff", "-man", "-ww", "-z"), ("mandoc", "-T", "lint")])
def test_formatters_have_nothing_to_say(
    name: str, lint: tuple[str, ...], require_program: Callable[[str], str]
) -> None:
    program, *words = lint
    # mandoc warns of a date in the future, and this machine's clock may be before the release.
    page = re.sub(r"(?m)^(\.TH .*?)\d{4}(?=-)", r"\g<1>2000", PAGES[name].read_text())
    done = subprocess.run(
        [require_program(program), *words], input=page, capture_output=True, text=True
    )
    assert (done.returncode, done.stdout, done.stderr) == (0, "", "")


def test_a_wheel_installs_the_pages_where_man_looks(
    require_program: Callable[[str], str], tmp_path: Path
) -> None:
    source = tmp_path / "source"
    source.mkdir()
    # Build in a separate directory with only the needed files, to keep the source tree clean.
    for name in ("pyproject.toml", "setup.py", "MANIFEST.in", "README.md", "LICENSE", "man"):
        (source / name).symlink_to(ROOT / name)
    (source / "rrdns").mkdir()
    (source / "rrdns/__init__.py").symlink_to(ROOT / "rrdns/__init__.py")
    build = "from setuptools import build_meta; build_meta.build_wheel('..')"
    subprocess.run(
        [sys.executable, "-c", build],
        cwd=source,
        env={**os.environ, "RRDNS_NATIVE": "skip"},
        check=True,
        capture_output=True,
    )
    (wheel,) = tmp_path.glob("*.whl")
    data = f"{'-'.join(wheel.name.split('-')[:2])}.data/data/"
    zipfile.ZipFile(wheel).extractall(tmp_path)
    # Imitate an installed wheel, whose data directory becomes the root of the virtual environment.
    bin_directory = tmp_path / data / "bin"
    bin_directory.mkdir()
    env = {"PATH": f"{bin_directory}:{os.environ['PATH']}", "LC_ALL": "C"}
    for name in ("rrdns", "rrdns.yaml"):
        done = subprocess.run(
            [require_program("man"), "--where", name], env=env, capture_output=True, text=True
        )
        assert done.stdout.startswith(str(tmp_path / data)), done
