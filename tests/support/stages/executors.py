"""The Python and C executors (answer table lookups), for tests that run against both."""

from collections.abc import Callable, Mapping

from rrdns.executor.python import PythonExecutor
from rrdns.table.table import Table
from support.machines.programs import missing

try:
    from rrdns.executor._native import NativeExecutor as NativeExecutor
except ImportError:  # pragma: no cover  (where no compiler was)
    NativeExecutor = None  # type: ignore[assignment,misc]

Executor = PythonExecutor | NativeExecutor
# An executor factory; it takes an answer table and the initial round-robin position (default 0).
Maker = Callable[..., Executor]


def require_native() -> None:
    """Skip the test (fail it under CI) if the C executor is not built."""
    if NativeExecutor is None:
        missing("the compiled executor is not built here: RRDNS_NATIVE=require pip install -e .")


def require_executor(name: str) -> None:
    """Skip the test (fail it under CI) if the named executor is not built."""
    if name == "native":
        require_native()


def make_native(table: Table, stagger: int = 0) -> Executor:
    """Return a compiled executor of a table."""
    require_native()
    return NativeExecutor(table, stagger)


MAKERS: Mapping[str, Maker] = {"python": PythonExecutor, "native": make_native}
# The executors that are built, for tests that generate expensive inputs once and try all executors.
# A missing C executor is reported by the tests that are parametrized by executor.
BUILT: tuple[Maker, ...] = (
    (PythonExecutor,) if NativeExecutor is None else (PythonExecutor, NativeExecutor)
)
