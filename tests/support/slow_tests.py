"""A pytest plugin: a slow test runs only if `-m` selects it, or an argument names its file.

`-m "not slow"` in `addopts` would also deselect the tests of a named file.
"""

import pytest


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Deselect the slow tests that were not asked for."""
    if config.getoption("markexpr"):
        return
    directory = config.invocation_params.dir
    named = {(directory / argument.partition("::")[0]).resolve() for argument in config.args}
    selected, deselected = [], []
    for item in items:
        if item.get_closest_marker("slow") and item.path.resolve() not in named:
            deselected.append(item)
        else:
            selected.append(item)
    config.hook.pytest_deselected(items=deselected)
    items[:] = selected
