"""Property tests draw the same examples, whatever the project's source contains."""

import sys
from types import ModuleType

from hypothesis import given, settings
from hypothesis import strategies as st


def examples():
    drawn = []

    @settings(max_examples=200)
    @given(st.integers(0, 10**9))
    def record(number):
        drawn.append(number)

    record()
    return drawn


def test_new_constants_in_the_source_change_no_example(tmp_path, monkeypatch):
    before = examples()
    source = tmp_path / "numbers_of_a_release.py"
    source.write_text(f"NUMBERS = {list(range(123_456, 124_456))}\n")
    module = ModuleType(source.stem)
    module.__file__ = str(source)
    monkeypatch.setitem(sys.modules, module.__name__, module)
    assert examples() == before
