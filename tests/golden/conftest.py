"""The fixture that all golden tests share: a snapshot of the zones in golden.yaml."""

import pytest
from support.worlds.assessments import Assessed

from golden.case import DIRECTORY
from rrdns.config.files.loader import load
from rrdns.model.index import targets_of
from rrdns.model.snapshot import Snapshot
from rrdns.selection.snapshot import make_snapshot


@pytest.fixture(scope="session")
def golden_snapshot() -> Snapshot:
    """Load golden.yaml as the server does, with every address up as if it had no health check."""
    config = load(DIRECTORY / "golden.yaml").config
    return make_snapshot(config, {target.key: Assessed.UP for target in targets_of(config)})
