"""Runs the judge with fresh seeds: `make judge SECONDS=1800`. Exits with 1 at the first fault."""

import gc
import logging
import random
import sys
import time
from functools import partial

from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis.stateful import run_state_machine_as_test

from judge.machine import Judge

_EXAMPLES = 4


def main(seconds: float, first_seed: int | None = None) -> None:
    logging.disable(logging.WARNING)
    logging.getLogger("rrdns").addHandler(logging.NullHandler())
    chosen = settings(
        max_examples=_EXAMPLES,
        stateful_step_count=25,
        deadline=None,
        database=None,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
    )
    number = random.getrandbits(32) if first_seed is None else first_seed
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        print(f"seed {number}", flush=True)  # noqa: T201
        judge = partial(Judge, is_thorough=number % 4 == 0)
        run_state_machine_as_test(seed(number)(judge), settings=chosen)
        # Each start freezes the objects that exist, which include earlier servers.
        gc.unfreeze()
        gc.collect()
        number += 1


main(*map(int, sys.argv[1:]))
