"""`make fuzz`: mutate packets at random for SECONDS, to find one that breaks an invariant."""

import random
import sys
import time
from collections.abc import Iterator

from fuzz.inputs import mutated, packets, streams
from fuzz.targets import PacketTarget, StreamTarget, golden_snapshot

_BATCH = 1000
_PACKET, _STREAM = b"P", b"S"


class Target:
    """Combines the packet and TCP stream fuzz targets; the first input byte selects one."""

    def __init__(self) -> None:
        snapshot = golden_snapshot()
        self._packet, self._stream = PacketTarget(snapshot), StreamTarget(snapshot)

    def __call__(self, data: bytes) -> None:
        """Check one input; raises where an invariant is broken."""
        (self._stream if data[:1] == _STREAM else self._packet)(data[1:])


def main(seconds: int) -> None:
    """Fuzz for this long; raises if an input breaks an invariant."""
    target, seed = Target(), random.SystemRandom().randrange(2**32)
    found = packets()
    end, tried = time.monotonic() + seconds, 0
    while time.monotonic() < end:
        for data in _some(found, seed + tried):
            try:
                target(data)
            except Exception:
                sys.stderr.write(f"found by {data.hex()}\n")
                raise
            tried += 1
    sys.stdout.write(f"{tried} inputs, seed {seed}: nothing found\n")


def _some(found: list[bytes], seed: int) -> Iterator[bytes]:
    yield from (_PACKET + data for data in mutated(found, _BATCH, seed))
    yield from (_STREAM + data for data in mutated(streams(found), _BATCH // 10, seed))


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 60)
