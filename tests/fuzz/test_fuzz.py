"""A bounded run of the fuzzer, the same inputs every time; `make fuzz` runs it for longer."""

from collections.abc import Iterator

import pytest

from fuzz.inputs import mutated, packets, streams
from fuzz.targets import PacketTarget, StreamTarget, golden_snapshot
from rrdns.model.snapshot import Snapshot

PACKETS, STREAMS = 3_000, 450


@pytest.fixture(scope="module")
def snapshot() -> Snapshot:
    return golden_snapshot()


@pytest.fixture
def stream_target(snapshot: Snapshot) -> Iterator[StreamTarget]:
    stream = StreamTarget(snapshot)
    yield stream
    stream.close()


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.slow
def test_packets(snapshot: Snapshot, seed: int) -> None:
    target = PacketTarget(snapshot)
    for data in mutated(packets(), PACKETS // 3, seed):
        try:
            target(data)
        except Exception as error:
            raise AssertionError(f"found by {data.hex()}") from error
    # Enough mutated packets must still be valid queries, or the run would prove nothing.
    assert target.hits > PACKETS // 30
    assert target.misses > PACKETS // 30


@pytest.mark.parametrize("seed", range(3))
def test_streams(stream_target: StreamTarget, seed: int) -> None:
    for data in mutated(streams(packets()), STREAMS // 3, seed):
        try:
            stream_target(data)
        except Exception as error:
            raise AssertionError(f"found by {data.hex()}") from error


def test_the_same_seed_gives_the_same_inputs() -> None:
    seeds = packets()
    assert list(mutated(seeds, 50, 1)) == list(mutated(seeds, 50, 1))
    assert list(mutated(seeds, 50, 1)) != list(mutated(seeds, 50, 2))
