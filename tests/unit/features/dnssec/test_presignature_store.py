"""The file of precomputed signatures survives a restart, and is ignored if it is damaged."""

from pathlib import Path

import pytest

from rrdns.features.dnssec.presignature_store import PresignatureFile
from rrdns.model.names import from_text
from rrdns.model.presignatures import NO_PRESIGNATURES

NAMES = [from_text(f"d{number}.test.") for number in range(3)]


def test_valid_presignatures_survive_a_restart(tmp_path: Path) -> None:
    file = PresignatureFile(tmp_path)
    assert not file.load(0)
    ends = {name: (100 * number).to_bytes(4, "big") for number, name in enumerate(NAMES)}
    presignatures = NO_PRESIGNATURES.changed(
        {name: bytes(8) + end + bytes(68) for name, end in ends.items()}
    )
    file.save(presignatures)
    assert sorted(file.load(-1)) == sorted(presignatures)
    found = file.load(100)
    assert [found.get(name) for name in NAMES] == [None, None, presignatures.get(NAMES[2])]


def test_a_damaged_file_is_of_no_use(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    file = PresignatureFile(tmp_path)
    file.save(NO_PRESIGNATURES.changed({NAMES[0]: bytes(8) + b"\xff" * 72}))
    octets = bytearray((tmp_path / "seals").read_bytes())
    assert len(file.load(0)) == 1
    octets[40] ^= 1
    for damaged in (octets, b"", b"rrdns seals 1\n"):
        (tmp_path / "seals").write_bytes(damaged)
        assert not file.load(0)
    assert caplog.text.count("(it is damaged)") == 1
    (tmp_path / "seals").unlink()
    (tmp_path / "seals").mkdir()
    assert not file.load(0)
    file.save(NO_PRESIGNATURES)
    assert [path.is_dir() for path in tmp_path.glob("seals.bad-*")] == [True]
