"""Tests the warnings that root gets about files that the service user cannot read."""

import os
from pathlib import Path
from types import SimpleNamespace

import pytest

from rrdns.cli import file_permissions as configreaders


@pytest.fixture
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Files of the user "owner". Only the permissions in `tmp_path` count, not those above it."""
    may, above = configreaders._may, tmp_path.resolve().parents
    monkeypatch.setattr(configreaders, "_may", lambda path, *who: path in above or may(path, *who))
    users = {
        name: SimpleNamespace(pw_uid=os.getuid() + offset, pw_gid=tmp_path.stat().st_gid + offset)
        for name, offset in (("owner", 0), ("nobody", 1))
    }
    monkeypatch.setattr(configreaders, "pwd", SimpleNamespace(getpwnam=users.__getitem__))
    monkeypatch.setattr(os, "getgrouplist", lambda _name, group: [group])
    tmp_path.chmod(0o711)
    for name, mode in (("open", 0o644), ("closed", 0o600), ("shared", 0o640)):
        (tmp_path / name).write_text("x")
        (tmp_path / name).chmod(mode)
    return [str(tmp_path / name) for name in ("open", "closed", "shared", "missing")]


def _told(files: list[str], named: str | None) -> list[str]:
    return [Path(line.partition(": ")[0]).name for line in configreaders.unreadable(files, named)]


def test_files_that_a_user_cannot_read_are_reported(
    files: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    assert _told(files, "nobody") == ["closed", "shared"]
    assert _told(files, "owner") == []
    # A user that does not exist yet (systemd creates it at startup) belongs to no group.
    assert _told(files, "nobody-has-this-name") == ["closed", "shared"]
    group = Path(files[2]).stat().st_gid
    monkeypatch.setattr(os, "getgrouplist", lambda _name, _gid: [group])
    assert _told(files, "nobody") == ["closed"]


@pytest.mark.parametrize(("managed", "told"), [(True, 2), (False, 0)])
def test_without_a_user_of_its_own_the_service_decides(
    files: list[str], monkeypatch: pytest.MonkeyPatch, managed: bool, told: int
) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(configreaders, "runs_the_server", lambda: managed)
    assert len(_told(files, None)) == told


def test_others_than_root_see_for_themselves(
    files: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    assert _told(files, "nobody") == []
