"""Runs many cases in one test, because pytest's overhead per test exceeds most cases' run time."""

import traceback
from collections.abc import Callable, Mapping


def wrong[Case](cases: Mapping[str, Case], check: Callable[[Case], object]) -> dict[str, str]:
    """Check each case; return the names of those that fail, each with its line and reason."""
    found = {}
    for name, case in cases.items():
        try:
            check(case)
        except AssertionError as error:
            (*_, frame) = traceback.extract_tb(error.__traceback__)
            found[name] = f"{frame.name}, line {frame.lineno}: {frame.line}\n{error}"
    return found
