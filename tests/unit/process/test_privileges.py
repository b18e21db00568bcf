"""Tests the errors when dropping privileges; tests/e2e tests the switch from root itself."""

import os
import pwd
from pathlib import Path

import pytest
from support.machines.programs import missing

from rrdns.model.errors import StartError
from rrdns.process import privileges
from rrdns.process.privileges import become


def test_a_user_that_is_missing_or_root_is_refused() -> None:
    with pytest.raises(StartError, match="there is no user nobody-here"):
        become("nobody-here", directories=(), readable=())
    with pytest.raises(StartError, match="is root: set it to an ordinary user"):
        become("root", directories=(), readable=())


def test_only_root_can_become_another_user(monkeypatch: pytest.MonkeyPatch) -> None:
    user = next(each for each in pwd.getpwall() if each.pw_uid not in (0, 12345))
    monkeypatch.setattr(os, "getuid", lambda: 12345)
    with pytest.raises(StartError, match="the server was not started as root"):
        become(user.pw_name, directories=(), readable=())
    monkeypatch.setattr(os, "getuid", lambda: user.pw_uid)
    become(user.pw_name, directories=("/none/of/these/is/made",), readable=())


def test_root_gives_away_no_directory_that_others_can_lead_elsewhere(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    if os.getuid() != 0:
        missing("giving directories away needs root")
    user = pwd.getpwnam("nobody")
    privileges._give(tmp_path / "made" / "state", user)
    assert (tmp_path / "made").stat().st_uid == 0
    assert (tmp_path / "made" / "state").stat().st_uid == user.pw_uid
    # Unsafe parent directories: one of another user, a world-writable one, and symlinks in both.
    theirs, shared, ours = (tmp_path / name for name in ("theirs", "shared", "ours"))
    for path in (theirs, shared, ours):
        path.mkdir()
    (theirs / "link").symlink_to(ours)
    os.chown(theirs, user.pw_uid, user.pw_gid)
    shared.chmod(0o1777)
    (shared / "link").symlink_to(ours)
    os.chown(shared / "link", user.pw_uid, user.pw_gid, follow_symlinks=False)
    for above in (theirs, theirs / "link", theirs / "new", shared, shared / "link"):
        privileges._give(above / "state", user)
    assert not [*ours.iterdir(), *theirs.glob("new"), *theirs.glob("state"), *shared.glob("state")]
    assert caplog.text.count("event=not_made") == 5


def test_only_root_creates_a_directory_and_not_below_that_of_another_user(tmp_path, monkeypatch):
    if os.getuid() != 0:
        missing("creating the directories needs root")
    state = tmp_path / "new" / "state"
    privileges.create_as_root(state, 0o700)
    privileges.create_as_root(state, 0o755)
    assert state.stat().st_mode & 0o777 == 0o700
    os.chown(state, 12345, -1)
    privileges.create_as_root(state / "refused", 0o700)
    monkeypatch.setattr(os, "getuid", lambda: 12345)
    privileges.create_as_root(tmp_path / "refused", 0o700)
    assert not list(tmp_path.rglob("refused"))
