"""Tests the warnings that root gets about files that the service user cannot read."""

import os
import pwd
from pathlib import Path

import pytest

from rrdns.cli import file_permissions as configreaders


@pytest.fixture
def files(tmp_path: Path) -> list[str]:
    for parent in (tmp_path, *tmp_path.parents):
        if parent.stat().st_uid == os.geteuid() and not parent.stat().st_mode & 1:
            parent.chmod(0o711)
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
    assert _told(files, pwd.getpwuid(os.getuid()).pw_name) == []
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
