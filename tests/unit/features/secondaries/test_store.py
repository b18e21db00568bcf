"""Tests saving IXFR journals, and that a damaged file is treated as empty."""

from functools import reduce
from pathlib import Path

import pytest

from rrdns.features.secondaries import catalog
from rrdns.features.secondaries.differences import followed
from rrdns.features.secondaries.model import NO_CHANGES, Change
from rrdns.features.secondaries.store import JournalFile
from rrdns.model.names import from_text

CUSTOMER = from_text("customer.test")
SOAS = [catalog.soa(serial).rdatas[0] for serial in (7, 8, 9)]
ROWS = tuple(catalog.member(CUSTOMER, "mail"))
CHANGES = (Change(SOAS[0], SOAS[1], (), ROWS), Change(SOAS[1], SOAS[2], ROWS, ()))
KEPT = {
    from_text("catalog.example"): reduce(followed, CHANGES, NO_CHANGES),
    from_text("shop.test"): followed(NO_CHANGES, CHANGES[0]),
}


def test_saved_journals_survive_a_restart(tmp_path: Path) -> None:
    file = JournalFile(tmp_path)
    assert file.load() == {}
    file.save(KEPT)
    assert file.load() == KEPT


def test_a_damaged_file_is_as_good_as_none(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    file = JournalFile(tmp_path)
    file.save(KEPT)
    octets = bytearray(file.path.read_bytes())
    octets[40] ^= 1
    for damaged in (octets, b"", b"rrdns journals 1\n"):
        file.path.write_bytes(damaged)
        assert file.load() == {}
    assert caplog.text.count("event=restore_failed") == 1
