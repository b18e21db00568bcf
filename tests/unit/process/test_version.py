from pathlib import Path

from rrdns.process.version import version


def test_builds_and_archives_have_a_recorded_version(tmp_path: Path) -> None:
    assert version(tmp_path, "0.2.0+3.g1a2b3c4") == "0.2.0+3.g1a2b3c4"
    assert version(tmp_path, "0.2.0", archived="1a2b3c4d5") == "0.2.0+g1a2b3c4"
    # The default of `archived` is this placeholder only in a clone: `git archive` replaces it.
    assert version(tmp_path, "0.2.0", archived="$Format:%h$") == "0.2.0"
