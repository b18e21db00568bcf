"""Fixtures for all tests; what they are made of lives in `support`."""

import gc
import os
import signal
import sys
from collections.abc import Callable, Iterator

import pytest
from hypothesis import settings
from support.machines import missing_programs
from support.machines.ports import free_port
from support.machines.programs import require_program
from support.stages.executors import MAKERS, Maker

# What the collection of tests loads and makes stays until the end: to look for garbage there, now
# and in each test that does so, takes long.
gc.disable()

# The same examples every time: a change that fails, fails on every machine. `make fuzz` looks for
# others. Here is no deadline, because other tests run beside.
settings.register_profile("seeded", derandomize=True, deadline=None, max_examples=25)
settings.load_profile("seeded")

# What a shell starts in the background ignores Ctrl-C, and so would all programs of the tests.
signal.signal(signal.SIGINT, signal.default_int_handler)

# Each of the many servers that start here would compile all modules again.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)

# `require_program` looks there too, and some tests then start the program by its bare name.
os.environ["PATH"] = f"{os.environ.get('PATH', os.defpath)}:/usr/sbin:/sbin"

# These files take longest, and nothing should wait for them at the end.
LONGEST = (
    "test_packaging.py",
    "test_databases.py",
    "test_alerts.py",
    "test_bench.py",
    "test_cluster.py",
    "test_secondaries.py",
    "test_held_up.py",
    "test_abuse_tcp.py",
    "test_failover.py",
    "test_resolvers.py",
    "test_audit.py",
    "test_docs_commands.py",
    "test_two_primaries.py",
    "test_differential.py",
    "test_activation.py",
    "test_membership.py",
    "test_abuse_limits.py",
    "test_databases_limits.py",
    "test_signed_resolvers.py",
    "test_signed_internet.py",
)


def pytest_configure(config: pytest.Config) -> None:
    """Skip the tests whose programs are not installed."""
    config.pluginmanager.register(missing_programs)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Let the longest files begin."""
    items.sort(
        key=lambda item: (
            LONGEST.index(item.path.name) if item.path.name in LONGEST else len(LONGEST)
        )
    )


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop() -> None:
    """Collect the garbage of the tests alone."""
    gc.freeze()
    gc.enable()


@pytest.fixture(name="require_program")
def require_program_fixture() -> Callable[[str], str]:
    """Path of a program; the test is skipped (failed under CI=true) where it is missing."""
    return require_program


@pytest.fixture(scope="session", autouse=True)
def anyio_backend() -> str:
    """The event loop of async tests and fixtures; a test that is not async may use the latter."""
    return "asyncio"


@pytest.fixture
def port() -> int:
    """A port of 127.0.0.1 that is free for UDP and TCP."""
    return free_port()


@pytest.fixture(scope="session", params=MAKERS)
def make_executor(request: pytest.FixtureRequest) -> Maker:
    """What makes an executor of a table; a test that asks for it runs once for each kind."""
    maker: Maker = MAKERS[request.param]
    return maker


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Iterator[None]:
    """Count no lines while a test runs that is marked `untraced`."""
    tracer = sys.gettrace()
    if item.get_closest_marker("untraced") is None or tracer is None:
        return (yield)
    sys.settrace(None)
    try:
        return (yield)
    finally:
        sys.settrace(tracer)
