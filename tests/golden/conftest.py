"""What all runs of the golden cases share: the snapshot behind them."""

import pytest

from golden.case import DIRECTORY
from rrdns.config.files.loader import load
from rrdns.model.index import targets_of
from rrdns.model.snapshot import Snapshot
from rrdns.model.targets import Health
from rrdns.selection.snapshot import make_snapshot


@pytest.fixture(scope="session")
def golden_snapshot() -> Snapshot:
    """The shipped way from file to snapshot; every target is up, as they are without a check."""
    config = load(DIRECTORY / "golden.yaml").config
    return make_snapshot(config, {target.key: Health.UP for target in targets_of(config)})
