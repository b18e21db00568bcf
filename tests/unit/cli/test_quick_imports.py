"""The commands that monitoring runs most often do not load the server."""

import subprocess
import sys

import pytest

RUN = """
import sys
from rrdns.cli import cli
cli(sys.argv[1:], standalone_mode=False)
print(*sys.modules)
"""


@pytest.mark.parametrize(
    ("words", "unneeded"),
    [
        (["--version"], {"asyncio", "rrdns.server.tcp", "rrdns.web"}),
        (["status", "--help"], {"rrdns.features", "rrdns.web"}),
    ],
)
def test_a_quick_command_imports_only_what_it_needs(words, unneeded):
    command = [sys.executable, "-c", RUN, *words]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    assert unneeded.intersection(done.stdout.split()) == set()
