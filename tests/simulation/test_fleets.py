"""The long search in fleets. It has its own file, so that it runs beside that of small setups."""

import pytest
from support.stages.scheduler import VIRTUAL_TIME

from simulation.network import Network
from simulation.search import Search
from simulation.setups import FLEETS


@pytest.fixture
def anyio_backend():
    return VIRTUAL_TIME


@pytest.mark.slow
@pytest.mark.parametrize("setup", FLEETS)
async def test_every_two_events_and_longer_sequences(setup):
    with Network().plugged_in() as network:
        search = Search(setup, network)
        await search.at_length()
    search.assert_no_failure()
