"""Property tests that run twice: briefly in `make test`, and at length among the slow tests."""

import pytest
from hypothesis import given, settings


def for_examples(*strategies, few, many):
    """Like `given`, but run the test with `few` examples, and as a slow test with `many`."""

    def decorate(check):
        @pytest.mark.parametrize("count", [few, pytest.param(many, marks=pytest.mark.slow)])
        def test(count):
            settings(max_examples=count)(given(*strategies)(check))()

        return test

    return decorate
