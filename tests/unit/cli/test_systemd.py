"""Tests detecting whether systemd manages rrdns on this machine."""

from pathlib import Path

import pytest

from rrdns.cli import systemd


@pytest.mark.parametrize(
    ("there", "runs"),
    [
        (("/run/systemd/system", "/lib/systemd/system/rrdns.service"), True),
        (("/run/systemd/system",), False),
        (("/lib/systemd/system/rrdns.service",), False),
    ],
)
def test_systemd_has_to_be_up_and_to_have_a_unit(
    there: tuple[str, ...], runs: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Path, "is_dir", lambda path: str(path) in there)
    monkeypatch.setattr(Path, "exists", lambda path: str(path) in there)
    assert systemd.runs_the_server() is runs


@pytest.mark.parametrize(("script", "user"), [("echo dns", "dns"), ("", "rrdns"), ("exit 1", None)])
def test_the_user_of_the_unit(
    script: str, user: str | None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    assert systemd.service_user() is None
    (tmp_path / "systemctl").write_text(f"#!/bin/sh\n{script}\n")
    (tmp_path / "systemctl").chmod(0o755)
    assert systemd.service_user() == user
