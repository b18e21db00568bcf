"""Tests saving state in the background: threads, failures, pauses and shutdown."""

import errno
import threading
from contextlib import AsyncExitStack, asynccontextmanager

from support.waiting import until

from rrdns.store import saver
from rrdns.store.saver import Saver


class Disk:
    """A fake disk that records writes; it can raise `trouble`, or hang until `release` is set."""

    def __init__(self):
        self.written = []
        self.trouble = None
        self.release = threading.Event()
        self.release.set()
        self.state = 0

    def write(self, value):
        self.release.wait(30)
        if self.trouble is not None:
            raise self.trouble
        self.written.append(value)


@asynccontextmanager
async def saving(path, disk, **options):
    kept = Saver(path, lambda: disk.state, disk.write, **{"pause_seconds": 0, **options})
    async with AsyncExitStack() as stack:
        kept.start(stack)
        yield kept


async def test_only_changes_are_written(tmp_path):
    disk = Disk()
    async with saving(tmp_path, disk) as kept:
        disk.state = 1
        assert await kept.save() is None
        assert (disk.written, kept.saved) == ([1], 1)
    assert disk.written == [1]


async def test_the_first_failure_and_the_recovery_are_logged(tmp_path, caplog, monkeypatch):
    monkeypatch.setattr(saver, "_RETRY_SECONDS", 0.001)
    caplog.set_level("INFO")
    disk = Disk()
    disk.trouble = OSError(errno.ENOSPC, "No space left on device")
    async with saving(tmp_path, disk) as kept:
        assert await kept.save() == "No space left on device"
        assert await kept.save() == "No space left on device"
        disk.trouble = ValueError("what nobody expects")
        assert "nobody expects" in (await kept.save() or "")
        disk.trouble = None
        # The failed write is retried even if the state does not change again.
        await until(lambda: disk.written, "the write")
        await until(lambda: kept.trouble is None, "the recovery")
    assert [line.split()[0] for line in caplog.messages] == [
        "event=save_failed",
        "event=save_failed",
        "event=save_works_again",
    ]


async def test_unsaved_changes_are_written_at_shutdown(tmp_path):
    disk = Disk()
    disk.trouble = OSError(errno.EROFS, "Read-only file system")
    async with saving(tmp_path, disk) as kept:
        await kept.save()
        disk.trouble, disk.state = None, 2
    assert disk.written == [2]


async def test_a_write_that_hung_never_replaces_a_newer_one(tmp_path):
    disk = Disk()
    async with saving(tmp_path, disk) as kept:
        disk.release.clear()
        kept.note_change()
        await until(lambda: kept._taken == 1, "the first write")
        disk.state = 1
        kept.note_change()
        disk.release.set()
    assert disk.written[-1] == 1


async def test_without_a_change_it_is_written_now_and_then(tmp_path):
    disk = Disk()
    async with saving(tmp_path, disk, regular_seconds=0.001):
        await until(lambda: len(disk.written) > 1, "two writes")
