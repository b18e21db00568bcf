"""The long searches of the fleets and other large setups, beside those of `test_simulation.py`."""

import pytest
from support.stages.scheduler import VIRTUAL_TIME

from simulation.network import Network
from simulation.search import LONG_TIMEOUT_SECONDS, Search
from simulation.setups import LARGE


@pytest.fixture
def anyio_backend():
    return VIRTUAL_TIME


@pytest.mark.slow
@pytest.mark.timeout(LONG_TIMEOUT_SECONDS)
@pytest.mark.parametrize("setup", LARGE)
async def test_every_two_events_and_longer_sequences(setup):
    with Network().plugged_in() as network:
        search = Search(setup, network)
        await search.at_length()
    search.assert_no_failure()
