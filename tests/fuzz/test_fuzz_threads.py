"""A short run of the thread stress test of `make fuzz-native`, without ThreadSanitizer."""

import pytest

from fuzz.threads_target import stir

pytestmark = pytest.mark.slow


async def test_loops_answer_during_all_changes() -> None:
    assert await stir(0.5)
