"""Runs a scenario in a child process, so that a crash or a hang loses only that scenario."""

import multiprocessing
import os
import signal
import traceback
from collections.abc import Callable
from contextlib import suppress
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess

from bench.measure.cpu import family

_CLEANUP_SECONDS = 40.0


class ScenarioError(Exception):
    """A scenario raised an exception, crashed or exceeded its time limit."""


def isolated[T](work: Callable[[], T], timeout_seconds: float) -> T:
    """Call `work` in a forked process and return its result; raises ScenarioError otherwise."""
    context = multiprocessing.get_context("fork")
    reader, writer = context.Pipe(duplex=False)
    child = context.Process(target=_send_result, args=(work, writer))
    with reader:
        with writer:
            child.start()
        try:
            if not reader.poll(timeout_seconds):
                raise ScenarioError(f"timed out after {timeout_seconds:g} s")
            result, error = reader.recv()
            child.join(_CLEANUP_SECONDS)
        except EOFError:
            raise ScenarioError("its process exited without a result") from None
        finally:
            _stop(child)
    if error is not None:
        raise ScenarioError(error)
    return result


def _send_result(work: Callable[[], object], writer: Connection) -> None:
    try:
        writer.send((work(), None))
    except Exception as error:
        traceback.print_exc()
        writer.send((None, repr(error)))


def _stop(child: BaseProcess) -> None:
    """Let a child that is still running stop its servers, then kill whatever is left of them.

    A leftover server would take CPU time from the following scenarios.
    """
    if child.pid is None or not child.is_alive():
        return
    processes = family(child.pid)
    child.terminate()
    child.join(_CLEANUP_SECONDS)
    for process in processes:
        with suppress(ProcessLookupError):
            os.kill(process.pid, signal.SIGKILL)
    child.join()
