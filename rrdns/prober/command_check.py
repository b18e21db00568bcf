"""Runs monitoring plugins, without a shell and with bounds on time, output and number.

asyncio's subprocesses do not fit here. They would pass on the signals that the checker ignores,
and they wait for a pipe that a plugin's background process may keep open.
"""

import asyncio
import fcntl
import os
import re
import signal
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, replace
from typing import Final

from rrdns.model.targets import Caution, CheckWarning, ProbeResult, Reason, Target
from rrdns.model.texts import printable
from rrdns.prober.probe import Transcript, TranscriptLine
from rrdns.process.trust_store import for_commands

MAX_COMMANDS: Final = 16
_MAX_OUTPUT_BYTES: Final = 4096
_MAX_OUTPUT_LINES: Final = 20
_MAX_REASON_CHARACTERS: Final = 200
_READ_BYTES: Final = 65536
# Output is read once per interval, which also limits the CPU spent on a plugin with endless output.
_POLL_SECONDS: Final = 0.02
_SLOT_TIMEOUT_SECONDS: Final = 60.0
# The descriptor of the pipe that kills a plugin when the checker dies. The checker's channel to the
# server may have the same number; overwriting it keeps plugins from inheriting the channel.
_LIFELINE_DESCRIPTOR: Final = 3
_PLACEHOLDER: Final = re.compile(r"\{(\w+)\}")
# A plugin that ends in any other way gives no verdict: the fault may be on this machine.
_EXIT_CODES: Final[Mapping[int | None, tuple[Reason, Caution | None]]] = {
    0: (Reason.OK, None),
    1: (Reason.OK, Caution.COMMAND_WARNING),
    2: (Reason.COMMAND_FAILED, None),
}


@dataclass(frozen=True, slots=True)
class CommandResult:
    """How a plugin ended; `reason` is its status line or the error, and all text is printable."""

    reason: str
    exit_code: int | None = None
    output: tuple[str, ...] = ()


async def check_command(
    target: Target, runner: CommandRunner, transcript: Transcript | None = None
) -> ProbeResult:
    """Run the monitoring plugin for a target."""
    settings = target.settings.command
    assert settings is not None  # noqa: S101 - called only then
    values = {"address": target.probed, "port": str(target.settings.port)}
    arguments = expand_arguments(settings.arguments, values)
    started = time.monotonic()
    ended = await runner.run(arguments, timeout_seconds=settings.timeout_seconds)
    seconds = time.monotonic() - started
    if transcript is not None:
        end = ended.reason if ended.exit_code is None else f"exit code {ended.exit_code}"
        transcript += [
            TranscriptLine(0.0, ">", " ".join(arguments)),
            *(TranscriptLine(seconds, "<", line) for line in ended.output),
            TranscriptLine(seconds, "*", end),
        ]
    reason, caution = _EXIT_CODES.get(ended.exit_code, (Reason.INCONCLUSIVE, Caution.INCONCLUSIVE))
    warning = None if caution is None else CheckWarning(caution, ended.reason)
    result = ProbeResult(reason, text=ended.reason, seconds={"command": seconds})
    return replace(result, warning=warning, tested=("command",))


def expand_arguments(command: Sequence[str], values: Mapping[str, str]) -> list[str]:
    """Return the command with each ``{key}`` of `values` replaced; other braces stay."""
    return [_PLACEHOLDER.sub(lambda match: values.get(match[1], match[0]), arg) for arg in command]


class CommandRunner:
    """Runs at most `max_running` plugins at once; further ones wait in order of arrival."""

    def __init__(self, max_running: int = MAX_COMMANDS) -> None:
        self._max_running = max_running
        self._slots = asyncio.Semaphore(max_running)

    async def run(self, arguments: Sequence[str], *, timeout_seconds: float) -> CommandResult:
        """Run a plugin and return its result. Raises nothing but CancelledError.

        The timeout excludes the wait for a free slot. The plugin's process group is always killed
        at the end.
        """
        try:
            async with asyncio.timeout(_SLOT_TIMEOUT_SECONDS):
                await self._slots.acquire()
        except TimeoutError:
            return _unknown(f"not started: {self._max_running} other commands are still running")
        try:
            plugin = _Plugin(arguments)
        except (OSError, ValueError) as error:
            self._slots.release()
            return _unknown(f"cannot run {arguments[0]}: {getattr(error, 'strerror', error)}")
        try:
            async with asyncio.timeout(timeout_seconds):
                exit_code = await plugin.wait()
        except TimeoutError:
            return _unknown(f"timed out after {timeout_seconds:g} s", _lines(plugin.stdout))
        finally:
            plugin.kill()
            self._reap(plugin.pid)
        return _result(exit_code, _lines(plugin.stdout) + _lines(plugin.stderr))

    def _reap(self, pid: int) -> None:
        # A process that cannot be killed keeps its slot, so that such processes do not pile up.
        if os.waitpid(pid, os.WNOHANG)[0]:
            self._slots.release()
        else:
            asyncio.get_running_loop().call_later(_POLL_SECONDS, self._reap, pid)


class _Plugin:
    """A plugin's process, in a process group of its own, and the start of its output."""

    def __init__(self, arguments: Sequence[str]) -> None:
        self.stdout, self.stderr = bytearray(), bytearray()
        with ExitStack() as ours, ExitStack() as theirs:
            stdout_read, stdout_write = _pipe(ours, theirs)
            stderr_read, stderr_write = _pipe(ours, theirs)
            lifeline, _ = _pipe(theirs, ours)
            os.set_blocking(stdout_read, False)
            os.set_blocking(stderr_read, False)
            self.pid = os.posix_spawnp(
                arguments[0],
                list(arguments),
                for_commands(os.environ),
                file_actions=[
                    (os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
                    (os.POSIX_SPAWN_DUP2, stdout_write, 1),
                    (os.POSIX_SPAWN_DUP2, stderr_write, 2),
                    (os.POSIX_SPAWN_DUP2, lifeline, _LIFELINE_DESCRIPTOR),
                ],
                # Portable builds of Python, such as conda-forge's, lack `setsid`.
                setpgroup=0,
                setsigmask=[],
                setsigdef=signal.valid_signals() - {signal.SIGKILL, signal.SIGSTOP},
            )
            # The server stops the checker with SIGKILL, so the checker cannot clean up. Instead,
            # its end of this pipe closes, and the kernel then kills the plugin's process group.
            with suppress(OSError):
                fcntl.fcntl(lifeline, fcntl.F_SETOWN, -self.pid)
                fcntl.fcntl(lifeline, fcntl.F_SETSIG, signal.SIGKILL)
                fcntl.fcntl(lifeline, fcntl.F_SETFL, os.O_ASYNC)
            self._pipes = ours.pop_all()
        self._outputs = ((stdout_read, self.stdout), (stderr_read, self.stderr))

    async def wait(self) -> int:
        """Collect output until the process ends; return its exit code, or minus its signal."""
        while True:
            await asyncio.sleep(_POLL_SECONDS)
            # Do not reap the plugin yet: its process group ID could be reused before `kill` signals
            # that group.
            status = os.waitid(os.P_PID, self.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)  # noqa: ASYNC222
            for descriptor, output in self._outputs:
                with suppress(BlockingIOError):
                    output.extend(os.read(descriptor, _READ_BYTES))
                    del output[_MAX_OUTPUT_BYTES:]
            if status is not None:
                return status.si_status if status.si_code == os.CLD_EXITED else -status.si_status

    def kill(self) -> None:
        """Kill the process group and close the pipes."""
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(self.pid, signal.SIGKILL)
        self._pipes.close()


def _pipe(reader: ExitStack, writer: ExitStack) -> tuple[int, int]:
    read_end, write_end = os.pipe()
    reader.callback(os.close, read_end)
    writer.callback(os.close, write_end)
    return read_end, write_end


def _lines(output: bytearray) -> tuple[str, ...]:
    lines = output.decode("utf-8", "replace").replace("\t", " ").strip().splitlines()
    return tuple(printable(line, _MAX_REASON_CHARACTERS) for line in lines[:_MAX_OUTPUT_LINES])


def _result(exit_code: int, output: tuple[str, ...]) -> CommandResult:
    # In plugin output, the text after "|" is performance data.
    status_line = output[0].partition("|")[0].strip() if output else ""
    if exit_code in _EXIT_CODES and status_line:
        reason = status_line
    else:
        ending = f"exit code {exit_code}" if exit_code >= 0 else f"killed by signal {-exit_code}"
        reason = f"{ending}: {status_line}" if status_line else ending
    return CommandResult(
        printable(reason, _MAX_REASON_CHARACTERS), exit_code if exit_code >= 0 else None, output
    )


def _unknown(reason: str, output: tuple[str, ...] = ()) -> CommandResult:
    return CommandResult(printable(reason, _MAX_REASON_CHARACTERS), None, output)
