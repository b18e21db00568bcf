"""A scenario that fails, crashes or hangs does not lose the results of the other scenarios."""

import os
import select
import signal
import subprocess
from multiprocessing.connection import Connection
from pathlib import Path

import pytest
from support.machines.programs import require_program
from support.waiting import wait_until

from bench import __main__ as program
from bench.measure import isolation
from bench.measure.isolation import ScenarioError, isolated
from bench.report.results import load
from bench.report.tables import Section

# The test process may have threads, which makes Python warn about fork().
pytestmark = pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")


def test_the_result_comes_from_another_process() -> None:
    assert isolated(os.getpid, 60) not in (None, os.getpid())


def test_an_exception_is_reported() -> None:
    with pytest.raises(ScenarioError, match="ZeroDivisionError"):
        isolated(lambda: 1 / 0, 60)


def test_a_crash_is_reported() -> None:
    with pytest.raises(ScenarioError, match="without a result"):
        isolated(lambda: os._exit(3), 60)


def test_a_hung_scenario_is_killed_with_its_servers(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(isolation, "_CLEANUP_SECONDS", 0.1)
    reader, writer = os.pipe()
    marker, poll = tmp_path / "started", Connection.poll

    def hang() -> None:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        server = ["sh", "-c", 'touch "$0"; exec sleep 600', marker]
        subprocess.run(server, stdout=writer, start_new_session=True, check=False)

    def once_started(connection, seconds):
        wait_until(marker.exists, 60, "the scenario has started its server")
        return poll(connection, seconds)

    monkeypatch.setattr(Connection, "poll", once_started)
    with pytest.raises(ScenarioError, match=r"timed out after 0\.1 s"):
        isolated(hang, 0.1)
    os.close(writer)
    # The pipe reaches end of file only when both the scenario and its child are gone.
    with os.fdopen(reader, "rb") as pipe:
        assert select.select([pipe], [], [], 60)[0]
        assert pipe.read() == b""


def test_a_run_continues_after_a_failure_and_can_be_rendered_and_resumed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("cc", "dnsperf"):
        require_program(name)
    scenarios = {"bad": lambda _: 1 / 0, "good": lambda _: [Section("good", "Good", ["text"])]}
    monkeypatch.setattr(program, "SCENARIOS", scenarios)
    monkeypatch.setattr(program, "build", lambda name, *_: Path(name))
    # These would change the signal handlers, cores and environment of the test process.
    monkeypatch.setattr(program, "end_in_order", lambda: None)
    monkeypatch.setattr(program, "leave_the_servers_core", lambda: None)
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    arguments, results = ["--results", str(tmp_path)], tmp_path / "results.md"

    assert program.main(arguments) == 1
    text = results.read_text()
    assert "no result: `bad`" in text
    assert "## Good" in text

    results.unlink()
    assert program.main([*arguments, "--render"]) == 1
    assert results.read_text() == text

    scenarios["bad"] = lambda _: [Section("fixed", "Fixed", ["text"])]
    assert program.main([*arguments, "--resume"]) == 0
    assert [one.key for one in load(tmp_path / "results.json").sections] == ["good", "fixed"]
    assert "was resumed" in results.read_text()
    assert "incomplete" not in results.read_text()

    scenarios["good"] = lambda _: [Section("good", "Better", ["text"])]
    assert program.main([*arguments, "--resume", "--scenario", "good"]) == 0
    assert [one.title for one in load(tmp_path / "results.json").sections] == ["Better", "Fixed"]
