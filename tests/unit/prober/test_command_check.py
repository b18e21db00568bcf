"""Tests health checks that run a monitoring plugin."""

import asyncio
import os
import signal
import sys
from pathlib import Path

import pytest
from support.machines.gvisor import skip_in_gvisor
from support.stages.clocks import fast_forward
from support.waiting import until

from rrdns.model.targets import CommandSettings, ProbeSettings, Target
from rrdns.prober import command_check
from rrdns.prober.command_check import CommandRunner, check_command, expand_arguments

# A shell script that starts a background process, writes its PID to the file $0, and waits for it.
HANGS = 'sleep 600 & echo $! >"$0.new"; mv "$0.new" "$0"; wait'


async def run(script, *arguments, runner=None, seconds=60):
    words = ["sh", "-c", script, *map(str, arguments)]
    return await (runner or CommandRunner()).run(words, timeout_seconds=seconds)


def open_files():
    """Return what each descriptor refers to; those of earlier tests may close at any time."""
    return {
        (path.name, os.path.realpath(path))
        for path in Path("/proc/self/fd").iterdir()
        if path.exists()
    }


def has_ended(pid):
    try:
        return Path(f"/proc/{int(pid)}/stat").read_text().rpartition(") ")[2].startswith("Z")
    except OSError:
        return True


@pytest.mark.parametrize(
    ("script", "reason", "caution", "text"),
    [
        ("echo 'QUEUE OK | size=1'; echo more", "ok", None, "QUEUE OK"),
        ("echo slow; exit 1", "ok", "command_warning", "slow"),
        (r"echo noise >&2; printf 'full\033[2J'; exit 2", "command_failed", None, "full?[2J"),
        ("echo broken >&2; exit 2", "command_failed", None, "broken"),
        ("echo usage; exit 3", "inconclusive", "inconclusive", "exit code 3: usage"),
        ("exit 127", "inconclusive", "inconclusive", "exit code 127"),
        ("kill -KILL $$", "inconclusive", "inconclusive", "killed by signal 9"),
    ],
)
async def test_exit_code_decides(script, reason, caution, text):
    settings = ProbeSettings(command=CommandSettings(("sh", "-c", script), None, 60))
    result = await check_command(Target("192.0.2.1", settings), CommandRunner())
    assert (result.reason, result.text) == (reason, text)
    assert result.warning == (caution and (caution, text))


async def test_missing_program_is_unknown_and_leaks_nothing(tmp_path):
    runner, descriptors = CommandRunner(1), open_files()
    result = await runner.run([f"{tmp_path}/x"], timeout_seconds=60)
    assert result.exit_code is None
    assert result.reason == f"cannot run {tmp_path}/x: No such file or directory"
    assert (await runner.run(["echo", "\0"], timeout_seconds=60)).exit_code is None
    assert (await runner.run(["true"], timeout_seconds=60)).exit_code == 0
    assert open_files() <= descriptors


async def test_values_arrive_as_single_arguments():
    values = {"node": "a b; $(false) {address}", "address": "::1"}
    words = expand_arguments(["printf", r"%s\n", "{node}", "[{address}]", "{other} {}"], values)
    result = await CommandRunner().run(words, timeout_seconds=60)
    assert result.output == ("a b; $(false) {address}", "[::1]", "{other} {}")


async def test_output_is_bounded():
    result = await run("yes | head -c 300000; exit 2")
    assert (result.exit_code, result.output) == (2, ("y",) * 20)


async def test_timeout_kills_the_process_group(tmp_path):
    pid_file = tmp_path / "pid"
    running = asyncio.create_task(run(HANGS, pid_file, seconds=500))
    await until(pid_file.exists)
    await fast_forward(500)
    await until(running.done)
    assert (running.result().exit_code, running.result().reason) == (None, "timed out after 500 s")
    await until(lambda: has_ended(pid_file.read_text()))


async def test_background_process_neither_delays_the_result_nor_survives():
    result = await run("sleep 600 & echo $!; exit 2")
    assert result.exit_code == 2
    await until(lambda: has_ended(result.reason))


async def test_number_is_bounded_and_cancelling_frees_the_slot(tmp_path, monkeypatch):
    runner, pid_file = CommandRunner(1), tmp_path / "pid"
    first = asyncio.create_task(run(HANGS, pid_file, runner=runner))
    await until(pid_file.exists)
    with monkeypatch.context() as patch:
        patch.setattr(command_check, "_SLOT_TIMEOUT_SECONDS", 0.1)
        assert (await run("true", runner=runner)).reason.startswith("not started")
    first.cancel()
    assert (await run("true", runner=runner)).exit_code == 0
    await until(lambda: has_ended(pid_file.read_text()))


async def test_plugin_ends_when_the_checker_is_killed(tmp_path):
    skip_in_gvisor("O_ASYNC signals to a process group when a pipe closes")
    program = (
        "import asyncio, sys; from rrdns.prober.command_check import CommandRunner;"
        "asyncio.run(CommandRunner().run(sys.argv[1:], timeout_seconds=600))"
    )
    pid_file = tmp_path / "pid"
    # The plugin first writes more than a pipe holds, so it continues only once the checker is
    # reading.
    words = ["sh", "-c", f"head -c 200000 /dev/zero; {HANGS}", pid_file]
    checker = await asyncio.create_subprocess_exec(sys.executable, "-c", program, *words)
    await until(pid_file.exists)
    checker.kill()
    await checker.wait()
    await until(lambda: has_ended(pid_file.read_text()))


async def test_plugin_does_not_inherit_our_directory_of_cas(monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", "ca.pem")
    monkeypatch.setenv("SSL_CERT_DIR", "/etc/ssl/certs")
    assert (await run("echo $SSL_CERT_FILE$SSL_CERT_DIR")).output == ("ca.pem",)


async def test_plugin_inherits_no_ignored_signals():
    previous = signal.signal(signal.SIGTERM, signal.SIG_IGN)
    try:
        result = await run("kill -TERM $$")
    finally:
        signal.signal(signal.SIGTERM, previous)
    assert result.reason == "killed by signal 15"


async def test_plugin_runs_on_a_python_that_cannot_spawn_a_session(monkeypatch):
    spawn = os.posix_spawnp

    def without_setsid(*arguments, setsid=False, **options):
        if setsid:
            raise NotImplementedError
        return spawn(*arguments, **options)

    monkeypatch.setattr(os, "posix_spawnp", without_setsid)
    result = await run("echo dead; exit 2")
    assert (result.exit_code, result.reason) == (2, "dead")
