"""The helpers of the tests give up on a program or a thread instead of waiting forever."""

import ast
import os
import re
import signal
import threading
from pathlib import Path

import pytest
from support import waiting
from support.machines.processes import Background
from support.servers.forking import SMTP_NODE

TESTS = Path(__file__).parents[1]
# Calls that block without a limit unless they get a timeout.
NEEDS_TIMEOUT = re.compile(r"subprocess\.(run|call|check_call|check_output)|.*\.communicate")
NEEDS_ARGUMENT = re.compile(r".*(process\.wait|\.join|\.result|\.stdout\.readline)")


def waits_forever(call: ast.Call) -> bool:
    name = ast.unparse(call.func)
    if any(keyword.arg == "timeout" for keyword in call.keywords):
        return False
    return bool(NEEDS_TIMEOUT.fullmatch(name) or (NEEDS_ARGUMENT.fullmatch(name) and not call.args))


def test_helpers_wait_for_programs_and_threads_with_a_deadline() -> None:
    helpers = [*(TESTS / "support").rglob("*.py"), *TESTS.rglob("conftest.py")]
    endless = [
        f"{path}:{node.lineno}"
        for path in helpers
        for node in ast.walk(ast.parse(path.read_text()))
        if isinstance(node, ast.Call) and waits_forever(node)
    ]
    assert endless == [], "use DEADLINE_SECONDS, `join` or `read_line` of support.waiting"


def test_a_program_can_be_killed_as_soon_as_it_is_started(tmp_path: Path, port: int) -> None:
    for _ in range(20):
        node = Background([*SMTP_NODE, f"127.0.0.1:{port}"], tmp_path / "output")
        group = os.getpgid(node.pid)
        node.kill()
        assert (group, node.wait()) == (node.pid, -signal.SIGKILL)


def test_lines_are_read_one_by_one_until_the_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(waiting, "DEADLINE_SECONDS", 0.01)
    reader, writer = os.pipe()
    with os.fdopen(reader) as pipe:
        with os.fdopen(writer, "wb", buffering=0) as program:
            program.write(b"one\ntwo\nthr")
            assert [waiting.read_line(pipe), waiting.read_line(pipe)] == ["one\n", "two\n"]
            with pytest.raises(AssertionError, match=r"no whole line .*thr"):
                waiting.read_line(pipe)
        assert waiting.read_line(pipe) == ""


def test_a_thread_that_does_not_end_fails_the_test(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(waiting, "DEADLINE_SECONDS", 0.01)
    may_end = threading.Event()
    thread = threading.Thread(target=may_end.wait, daemon=True)
    thread.start()
    with pytest.raises(AssertionError, match="did not end"):
        waiting.join(thread)
    may_end.set()
