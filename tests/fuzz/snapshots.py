"""The golden cases' zones and profiles, in several states of health."""

from pathlib import Path

from golden.case import DIRECTORY
from support.worlds.assessments import Assessed
from support.worlds.signing import presigned, signed

from rrdns.config.files.loader import load
from rrdns.model.index import targets_of
from rrdns.model.snapshot import Snapshot
from rrdns.selection.snapshot import make_snapshot


def golden_snapshots(path: Path = DIRECTORY / "golden.yaml") -> list[Snapshot]:
    """Return snapshots with all addresses up or every third one down, unsigned and signed."""
    config = load(path).config
    downs = [[], *(targets_of(config)[first::3] for first in range(3))]
    snapshots = [
        make_snapshot(config, {target.key: Assessed.DOWN for target in down}) for down in downs
    ]
    return [*snapshots, presigned(signed(snapshots[0])), *map(signed, snapshots[1:])]
