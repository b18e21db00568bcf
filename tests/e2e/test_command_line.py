"""The CLI in a terminal: errors are a single line, and completion works in real shells."""

import os
import shlex
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from support.machines.programs import require_program
from support.machines.terminal import terminal
from support.servers.serving import rrdns
from support.stages.verbs import CONFIGURATION

RRDNS = [sys.executable, "-m", "rrdns"]


@pytest.fixture
def config_path(tmp_path: Path) -> Path:
    """A configuration without warnings."""
    path = tmp_path / "rrdns.yaml"
    path.write_text(CONFIGURATION)
    return path


@pytest.mark.parametrize("verb", [("serve",), ("check-config",), ("status",), ("records",)])
def test_a_missing_configuration_is_one_line(tmp_path: Path, verb: tuple[str, ...]) -> None:
    path = tmp_path / "none.yaml"
    done = rrdns("-c", str(path), *verb)
    assert (done.returncode, done.stdout) == (2, "")
    (line,) = done.stderr.splitlines()
    assert str(path) in line


def test_a_reader_that_goes_away_is_no_trouble(config_path: Path) -> None:
    command = [*RRDNS, "records", "-c", str(config_path)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.close()
        assert process.stderr.read() == b""


def test_a_busy_port_ends_serve_with_one_line(config_path: Path, port: int) -> None:
    text = config_path.read_text().replace("127.0.0.1:5399", f"127.0.0.1:{port}")
    config_path.write_text("health: {check: none}\n" + text)
    with socket.create_server(("127.0.0.1", port)):
        done = rrdns("serve", "-c", str(config_path))
    assert done.returncode == 1
    lines = [line for line in done.stderr.splitlines() if not line.startswith("time=")]
    assert len(lines) == 1
    assert f"127.0.0.1:{port}" in lines[0]


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_a_script_names_the_program_and_its_shell_accepts_it(tmp_path: Path, shell: str) -> None:
    result = rrdns("completion", shell)
    assert result.returncode == 0
    assert "_RRDNS_COMPLETE" in result.stdout
    script = tmp_path / "script"
    script.write_text(result.stdout)
    subprocess.run([require_program(shell), "-n", str(script)], check=True, timeout=60)


def test_a_person_at_a_bash_gets_words_by_tab(config_path: Path) -> None:
    bash = require_program("bash")
    script = config_path.with_name("completion.bash")
    script.write_text(rrdns("completion", "bash").stdout)
    # Shell completion needs a program named `rrdns`, wherever the tests are run from.
    program = config_path.with_name("rrdns")
    program.write_text(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} -m rrdns "$@"\n')
    program.chmod(0o755)
    env = {
        "PATH": f"{program.parent}:{os.environ['PATH']}",
        "HOME": str(program.parent),
        "TERM": "dumb",
        "PS1": "",
        "RRDNS_CONFIG": str(config_path),
    }
    typed = {
        "rrdns check\t": "rrdns check-config",
        "rrdns status --w\t": "rrdns status --watch",
        "rrdns records --format pl\t": "rrdns records --format plain",
        "rrdns probe server2\t": "rrdns probe server2",
        "rrdns node down server1/s\t": "rrdns node down server1/secondary",
    }
    with terminal([bash, "--norc", "--noprofile", "-i"], env) as shell:
        # Turn off bracketed paste, whose escape sequences would clutter the terminal output.
        shell.type(f"bind 'set enable-bracketed-paste off'; . {script}; echo sour''ced\r")
        shell.wait_for("\nsourced\r\n")
        for keys, wanted in typed.items():
            # After the completion, wrap the line in `echo '...'` (Ctrl-A, Ctrl-E) to print the
            # result.
            shell.type(f"{keys}\x01echo '\x05'\r")
            shell.wait_for(f"\n{wanted} \r\n")
