import errno
import logging
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from rrdns.model.default_paths import DEFAULT_STATE_DIRECTORY
from rrdns.store.state_directory import held, open_directory, unwritable_message


def failing(monkeypatch: pytest.MonkeyPatch, number: int) -> None:
    def write_bytes(self: Path, data: bytes) -> int:
        raise OSError(number, "no")

    monkeypatch.setattr(Path, "write_bytes", write_bytes)


def test_a_directory_is_left_as_it_was(tmp_path: Path) -> None:
    assert open_directory(str(tmp_path)) == tmp_path
    assert list(tmp_path.iterdir()) == []
    assert open_directory(None) is None


def test_a_second_server_with_the_same_directory_is_reported(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    code = (
        "import os, sys, time; from pathlib import Path\n"
        "from rrdns.store.state_directory import held\n"
        "with held(Path(sys.argv[1])):\n"
        "    if not os.fork(): print(os.getpid(), flush=True)\n"
        "    time.sleep(60)"
    )
    command = [sys.executable, "-c", code, str(tmp_path)]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as other:
        assert other.stdout is not None
        child = int(other.stdout.readline())
        with held(tmp_path):
            assert f"another server uses {tmp_path}, too" in caplog.text
        other.kill()
        other.wait()
        caplog.clear()
        # The killed server's child process is still running, but must not keep the directory
        # locked.
        with held(tmp_path), held(tmp_path / "absent"):
            assert not caplog.messages
        os.kill(child, signal.SIGKILL)


def test_unsupported_locking_is_not_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def flock(*_: object) -> None:
        raise OSError(errno.ENOLCK, "no")

    monkeypatch.setattr("rrdns.store.state_directory.fcntl.flock", flock)
    with held(tmp_path):
        assert not caplog.messages


def test_a_missing_directory_is_reported_and_may_appear_later(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    absent = tmp_path / "absent"
    assert open_directory(str(absent)) == absent
    (tmp_path / "file").write_text("")
    assert open_directory(str(tmp_path / "file")) == tmp_path / "file"
    one, other = caplog.messages
    assert f"cannot write to server.state_directory {absent}: No such file" in one
    assert "or set it to null to save no state; " in one
    assert "Not a directory" in other


def test_without_the_default_one_the_server_does(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    failing(monkeypatch, errno.EACCES)
    assert open_directory(DEFAULT_STATE_DIRECTORY) == Path(DEFAULT_STATE_DIRECTORY)
    (record,) = caplog.records
    assert record.levelno == logging.WARNING
    assert "no state will be saved across restarts" in record.getMessage()


@pytest.mark.parametrize("number", [errno.ENOSPC, errno.EROFS, errno.EDQUOT, errno.EIO])
def test_a_disk_error_is_reported_and_does_not_prevent_the_start(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture, number: int
) -> None:
    failing(monkeypatch, number)
    assert open_directory(str(tmp_path)) == tmp_path
    (record,) = caplog.records
    assert record.levelno == logging.ERROR
    assert f"server.state_directory {tmp_path}" in record.getMessage()


def test_a_file_that_cannot_be_removed_again_is_no_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def unlink(self: Path, missing_ok: bool = False) -> None:
        raise OSError(errno.EROFS, "no")

    monkeypatch.setattr(Path, "unlink", unlink)
    assert open_directory(str(tmp_path)) == tmp_path


@pytest.mark.parametrize(
    ("directory", "number", "may_be_sandboxed"),
    [
        ("/srv/rrdns", errno.EROFS, True),
        ("/srv/rrdns", errno.ENOENT, True),
        ("/srv/rrdns", errno.ENOSPC, False),
        (DEFAULT_STATE_DIRECTORY, errno.EROFS, False),
    ],
)
def test_the_remedy_for_another_directory_covers_the_unit(directory, number, may_be_sandboxed):
    message = unwritable_message(Path(directory), OSError(number, "no"))
    for words in ("must exist", "ReadWritePaths=", "lacks the DNSSEC keys", "prefer the default"):
        assert (words in message) is may_be_sandboxed
