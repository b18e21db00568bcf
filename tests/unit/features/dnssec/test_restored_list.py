"""Tests that a restored list of signed zones is read before it is replaced."""

from unittest.mock import AsyncMock

import pytest

from rrdns.features.dnssec.signed_zone_list import Memory, write_memory
from rrdns.features.dnssec.store import SignedFile
from rrdns.store.guard import UnreadableFileError, guard


def test_a_save_waits_until_a_restored_file_has_been_read(tmp_path):
    file, restored = SignedFile(tmp_path), Memory(frozenset({"default"}))
    guard(file.path).reread = AsyncMock()
    file.load()
    file.save(Memory())
    file.path.write_text(write_memory(restored))
    with pytest.raises(UnreadableFileError):
        file.save(Memory())
    assert file.load() == restored
    file.save(Memory())
    assert file.load() == Memory()
