"""A few seconds of `make fuzz-native`, the same inputs every time as far as the time allows."""

import pytest

from fuzz.native import build, run

pytestmark = pytest.mark.slow


def test_sanitizers_find_nothing() -> None:
    directory = build()
    built = next((directory / "rrdns" / "executor").glob("_native*.so")).read_bytes()
    # Make sure that both sanitizers are compiled in, or the run would prove nothing.
    assert b"__asan_report_store1" in built
    assert b"__ubsan_handle" in built
    done = run(directory, seconds=2, seed=1)
    assert done.returncode == 0, done.stderr[-4000:]
    inputs, hits = (int(part.split()[0]) for part in done.stdout.split(", ")[:2])
    assert inputs > hits > inputs // 10 > 10
