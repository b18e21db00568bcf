"""Tests the messages about a directory that only root can write to."""

import errno
import os
import pwd
from pathlib import Path

import pytest

from rrdns.cli.client import Server, unreachable
from rrdns.model.errors import NotRunningError
from rrdns.process.ownership import owned_by_root
from rrdns.store.state_directory import unwritable_message
from rrdns.web.sockets import _unix_error

# The tests only read the owner and the mode of this directory.
ROOTS = Path("/usr")


@pytest.fixture(autouse=True)
def as_nobody(monkeypatch):
    if ROOTS.stat().st_uid != 0:
        pytest.skip(f"{ROOTS} does not belong to root")
    monkeypatch.setattr(os, "geteuid", lambda: pwd.getpwnam("nobody").pw_uid)


def test_every_message_names_the_chown():
    denied = PermissionError(errno.EACCES, "Permission denied")
    server = Server("rrdns.yaml", str(ROOTS / "control.sock"), None, "nobody")
    of_client = unreachable(server, FileNotFoundError(errno.ENOENT, "No such file"))
    assert isinstance(of_client, NotRunningError)
    for message in (unwritable_message(ROOTS, denied), _unix_error(ROOTS / "a", denied), of_client):
        assert str(message).endswith("if only rrdns uses it, run: chown -R nobody /usr")


def test_other_causes_are_not_blamed_on_the_owner(tmp_path):
    tmp_path.chmod(0o770)
    assert owned_by_root(tmp_path) is None
    assert owned_by_root(tmp_path / "missing") is None
    assert owned_by_root(ROOTS, "root") is None
    assert owned_by_root(ROOTS, "nobody-has-this-name") is None
