"""The rules keep their properties at every moment, and their times, in the real scheduler."""

import pytest
from support.stages.scheduler import VIRTUAL_TIME

from simulation import timed_properties
from simulation.scheduled import SPACINGS, through_the_scheduler
from simulation.search import random_sequence
from simulation.setups import FLEETS
from simulation.world import World

# A sequence, and the seconds that pass after each of its events.
SEQUENCES = {
    "fleet-spf end-spf:1": 40,
    "fleet-one-lenient upgrade@ns1": 10,
    "fleet-after-queue end-after-queue:1": 40,
    "fleet bounces-data:2-12": 40,
    "fleet-default bounces-rcpt:2-12": 40,
    "fleet-default listed:all": 80,
    "two-addresses listed:all": 80,
    "default defers-450:1": 80,
    "default bounces-rcpt:1 restart@ns1": 70,
    "default off:1 end-off:1": 10,
    "two-nodes off:1 scanner-loads:1 end-off:1": 15,
    "two-nodes off:1 greylisted:1 end-off:1": 5,
    "two-nodes add-off dead-scanner:3 restart@ns1 end-off:3": 5,
}
LONG_SEQUENCES = {
    "default listed:all end-listed:1 reset:1 restart@ns1 restart@ns1": 100,
    "default defers-450:1 drain:1 undrain:1 off:1 end-off:1": 100,
    "two-addresses bounces-rcpt:1 defers-450:2": 700,
    "fleet stalls:1 repair stalls:2-12": 150,
}


@pytest.fixture
def anyio_backend():
    return VIRTUAL_TIME


async def assert_timely(sequence, seconds, spacing):
    setup, *words = sequence.split()
    phases = await through_the_scheduler(setup, words, seconds, spacing)
    found = timed_properties.violations(phases)
    assert not found, f'make simulate ARGS="{sequence}"  # {"; ".join(found)}'


@pytest.mark.parametrize("sequence", SEQUENCES)
async def test_a_sequence_with_staggered_checks(sequence):
    await assert_timely(sequence, SEQUENCES[sequence], "staggered")


@pytest.mark.slow
@pytest.mark.parametrize("spacing", SPACINGS)
async def test_the_same_and_longer_sequences(spacing):
    for sequence, seconds in (SEQUENCES | LONG_SEQUENCES).items():
        await assert_timely(sequence, seconds, spacing)


@pytest.mark.slow
@pytest.mark.parametrize("spacing", SPACINGS)
@pytest.mark.parametrize("setup", FLEETS)
async def test_every_event_and_seeded_sequences_in_a_fleet(setup, spacing):
    sequences = [(word,) for word in World.of(FLEETS[setup]).events()]
    sequences += [random_sequence(setup, seed, 4) for seed in range(5)]
    for words in sequences:
        # Whether a check sees a fault of a few seconds is chance.
        await assert_timely(" ".join((setup, *words)).replace("+", ""), 50, spacing)
