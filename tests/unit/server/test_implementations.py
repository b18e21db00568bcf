"""Choosing the C or the Python executor by setting and availability, and the messages logged."""

import importlib
import logging
import os
from types import ModuleType

import pytest
from support.stages.executors import require_native
from support.worlds.tables import snapshot_of

from rrdns.model.errors import StartError
from rrdns.server import implementations
from rrdns.server.extensions import available
from rrdns.server.implementations import NativeImplementation, PythonImplementation, choose
from rrdns.table.compiler import compile_table


@pytest.fixture(params=["rrdns.executor._native", "rrdns.server._loop"])
def not_built(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the import of one of the two compiled modules fail."""
    real = importlib.import_module

    def importing(name: str) -> ModuleType:
        if name == request.param:
            raise ImportError(f"No module named {name!r}")
        return real(name)

    monkeypatch.setattr(importlib, "import_module", importing)


def test_auto_takes_the_native_one_where_it_is_there() -> None:
    require_native()
    assert isinstance(choose("auto"), NativeImplementation)
    assert isinstance(choose("native"), NativeImplementation)
    assert available() == "native"


def test_python_can_be_requested() -> None:
    assert isinstance(choose("python"), PythonImplementation)


def test_without_the_extension_auto_is_python_and_the_log_says_why(
    not_built: None, caplog: pytest.LogCaptureFixture
) -> None:
    with caplog.at_level(logging.INFO):
        assert isinstance(choose("auto"), PythonImplementation)
    assert "executor=python: the C extension is not available (No module" in caplog.text
    assert available() == "python"


def test_without_the_extension_native_is_an_error_with_a_remedy(not_built: None) -> None:
    with pytest.raises(StartError) as refused:
        choose("native")
    line = str(refused.value)
    assert line.startswith(
        "server.executor is set to `native`, but the C extension is not available"
    )
    assert (
        "install rrdns where a C compiler and Python's headers exist, or set server.executor to"
        " `auto`" in line
    )
    assert "\n" not in line


def test_a_prepared_table_is_not_built_again() -> None:
    require_native()
    implementation = NativeImplementation()
    before = implementation.prepare(compile_table(snapshot_of(), 1))
    # A reload converts its table in a worker thread. It then publishes a second table, with the
    # current health states, which must reuse that work.
    reloaded = compile_table(snapshot_of(), 2)
    implementation.make_ready(reloaded)
    assert implementation._ready.read == before.read == len(reloaded.names)
    published = compile_table(reloaded.snapshot, 3, reloaded)
    assert implementation.prepare(published).read == 0
    assert implementation.prepare(compile_table(reloaded.snapshot, 4, published)).read == 0


def test_an_unused_prepared_table_does_no_harm() -> None:
    require_native()
    implementation = NativeImplementation()
    table = compile_table(snapshot_of(), 1)
    implementation.prepare(table)
    implementation.make_ready(compile_table(snapshot_of(), 2))
    assert implementation.prepare(table).table is table
    python = PythonImplementation()
    python.make_ready(table)
    assert python.prepare(table) is table


def test_native_has_a_loop_for_each_core(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", lambda pid: {0, 3, 4})
    assert implementations.cores() == 3
    assert NativeImplementation().workers(None) == 3
    assert NativeImplementation().workers(7) == 7


def test_python_has_one_loop_and_says_so(caplog: pytest.LogCaptureFixture) -> None:
    assert PythonImplementation().workers(None) == 1
    assert PythonImplementation().workers(1) == 1
    assert caplog.text == ""
    assert PythonImplementation().workers(4) == 1
    assert "udp_workers=4 needs the native executor: running one UDP worker" in caplog.text
