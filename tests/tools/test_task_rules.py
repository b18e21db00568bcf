"""The server's code starts no task or thread that `TaskWatch` cannot see."""

import ast
from collections.abc import Iterator

import pytest

from tools import packages

# Each of these names bypasses or replaces the hooks, so only the listed modules may use it.
OWNERS = {
    "new_event_loop": {"process.loop_thread"},
    "set_task_factory": {"process.loop_thread", "process.task_watch"},
    "excepthook": {"process.task_watch"},
    "asyncio.Task()": {"process.task_watch"},
    "asyncio.Runner()": set(),
    "start_new_thread": set(),
    # These run outside the server: in a process of their own, or before its start.
    "asyncio.run()": {"prober.checker", "features.audit.__main__", "features.dnssec.first_keys"},
}
# These put an exception into the future that they return, so the caller must not discard it.
RETURN_FUTURES = {"start_thread", "run_coroutine_threadsafe", "run_in_executor", "submit"}


def bypasses(module: str, source: str) -> Iterator[str]:
    # Parsing every module would take seconds.
    if not any(word.removesuffix(")") in source for word in (*OWNERS, *RETURN_FUTURES)):
        return
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Expr(value=ast.Call(func=ast.Attribute(attr=name) | ast.Name(id=name))):
                if name in RETURN_FUTURES:
                    yield f"{module}:{node.lineno} discards the result of {name}"
                continue
            case ast.Call(func=ast.Attribute(value=ast.Name(id="asyncio"), attr=called)):
                name = f"asyncio.{called}()"
            case ast.Attribute(attr=name) | ast.alias(name=name):
                pass
            case _:
                continue
        if module not in OWNERS.get(name, {module}):
            yield f"{module}:{node.lineno} uses {name}"


def test_no_module_of_the_server_bypasses_the_task_watch() -> None:
    assert [
        found
        for module, path in packages.modules().items()
        if not any(part.split("_")[0] in ("cli", "demo") for part in module.split("."))
        for found in bypasses(module, path.read_text())
    ] == []


@pytest.mark.parametrize(
    "source",
    [
        "loop = asyncio.new_event_loop()",
        "from asyncio import new_event_loop",
        "asyncio.run(work())",
        "task = asyncio.Task(work())",
        "threading.excepthook = print",
        "start_thread(work)",
        "loop.run_in_executor(None, work)",
    ],
)
def test_a_bypass_is_found(source: str) -> None:
    assert len(list(bypasses("service.new", source))) == 1
