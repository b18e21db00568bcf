"""The test suite copes with a machine's proxy, terminal settings, TMPDIR and lack of IPv6."""

import errno
import os
import socket
import subprocess
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.machines import ipv6, temporary
from support.waiting import DEADLINE_SECONDS

ROOT = Path(__file__).parents[2]
PROXIES = dict.fromkeys(("http_proxy", "HTTPS_PROXY", "all_proxy"), "http://127.0.0.1:9")
TERMINAL = dict.fromkeys(("FORCE_COLOR", "NO_COLOR", "PYTHON_COLORS", "TTY_COMPATIBLE"), "1")
SETTINGS = {**PROXIES, **TERMINAL, "COLUMNS": "72"}
SAMPLE_TESTS = f"""\
import os, socket, tempfile

def test_settings_are_hidden():
    assert not os.environ.keys() & {set(SETTINGS)}

def test_downloads_keep_the_proxy():
    from support.machines.environment import for_downloads
    assert for_downloads().items() >= {PROXIES}.items()

def test_a_socket_fits_although_the_name_of_the_test_is_long(tmp_path):
    with socket.socket(socket.AF_UNIX) as sock:
        sock.bind(str(tmp_path / "control.sock"))

def test_child_processes_have_room_for_sockets():
    with tempfile.TemporaryDirectory(dir=os.environ["TMPDIR"]) as directory:
        with socket.socket(socket.AF_UNIX) as sock:
            sock.bind(directory + "/control.sock")
"""


def test_a_worker_is_independent_of_the_environment(tmp_path: Path) -> None:
    (tmp_path / "test_sample.py").write_text(SAMPLE_TESTS)
    long_directory = tmp_path / ("x" * 100)
    long_directory.mkdir()
    environment = {
        **os.environ,
        **SETTINGS,
        "TMPDIR": str(long_directory),
        "LOGNAME": "first-name.last-name@department.example.com",
        "PYTHONPATH": f"{ROOT}:{ROOT}/tests",
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }
    options = ["-p", "conftest", "-p", "xdist.plugin", "--numprocesses=1", "--assert=plain"]
    done = subprocess.run(
        [sys.executable, "-m", "pytest", *options],
        cwd=tmp_path,
        env=environment,
        capture_output=True,
        text=True,
        timeout=DEADLINE_SECONDS,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr


def chosen_directory(given: str, noexec: tuple[str, ...] = ()) -> str:
    """Return the TMPDIR of a run by root, on a machine with these `noexec` directories."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LOGNAME", "root")
        patch.setenv("TMPDIR", given)
        patch.setattr(tempfile, "tempdir", given)
        patch.setattr(os, "access", lambda *_: True)
        patch.setattr(
            os, "statvfs", lambda path: Mock(f_flag=os.ST_NOEXEC if path in noexec else 0)
        )
        temporary.shorten_paths(SimpleNamespace(option=SimpleNamespace(basetemp="given")))
        return os.environ["TMPDIR"]


@pytest.mark.parametrize("letter", ["x", "ü"])
def test_tmpdir_is_replaced_only_if_a_socket_might_not_fit(letter: str) -> None:
    for length in range(1, 40):
        given = "/" + letter * length
        tmp_path = f"{given}/pytest-of-root/pytest-100/popen-gw11/{'t' * 30}10"
        fits = len(os.fsencode(tmp_path)) + temporary.SOCKET_NAME_BYTES <= 107
        assert chosen_directory(given) == (given if fits else "/tmp")


def test_the_replacement_of_tmpdir_can_hold_programs() -> None:
    assert chosen_directory("/" + "x" * 50, noexec=("/tmp",)) == "/var/tmp"


@pytest.mark.parametrize(("required", "outcome"), [("", pytest.skip), ("1", pytest.fail)])
@pytest.mark.parametrize(
    ("require", "method", "code"),
    [
        (ipv6.require_ipv6, "bind", errno.EADDRNOTAVAIL),
        (ipv6.require_ipv6, "__init__", errno.EAFNOSUPPORT),
        (ipv6.require_ipv6_sockets, "__init__", errno.EAFNOSUPPORT),
    ],
)
def test_missing_ipv6_skips_but_fails_if_programs_are_required(
    monkeypatch, require, method, code, required, outcome
) -> None:
    monkeypatch.setenv("RRDNS_REQUIRE_PROGRAMS", required)
    monkeypatch.setattr(socket.socket, method, Mock(side_effect=OSError(code, os.strerror(code))))
    # Catch both, because a skip that escaped would not fail this test.
    with pytest.raises((pytest.skip.Exception, pytest.fail.Exception), match="IPv6") as raised:
        require()
    assert raised.type is outcome.Exception
