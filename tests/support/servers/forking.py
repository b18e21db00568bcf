"""Runs rrdns commands and SMTP nodes in forks of a process that has imported everything.

Imports take most of the start-up CPU time, and the tests start hundreds of servers and commands. A
fork behaves like the real program, except for settings that OpenSSL and Python read at start-up.
Commands that depend on those settings, or change them, are started normally. On exit a fork skips
module teardown, which would copy the memory that it shares.
"""

import asyncio
import atexit
import ctypes
import gc
import importlib
import json
import os
import select
import signal
import socket
import subprocess
import sys
import threading
from functools import cache
from pathlib import Path

from rrdns.prober.spawn import CheckerProcess, prepare_handshakes, spawn_checker

# The command lines with which tests start rrdns and an SMTP node.
RRDNS = [sys.executable, "-m", "rrdns"]
SMTP_NODE = [sys.executable, str(Path(__file__).parents[1] / "smtp" / "node.py")]
_CHECKER = "rrdns.prober.checker"
# A test of what a server imports late, such as the web application, must not use a fork.
IMPORTED = (
    "rrdns.__main__",
    "rrdns.cli.check_config",
    "rrdns.cli.domain",
    "rrdns.cli.node",
    "rrdns.cli.serve",
    "rrdns.cli.status",
    _CHECKER,
    "rrdns.service.service",
    "rrdns.service.web_backend",
    "rrdns.web.app",
    "rrdns.web.connections",
    "support.smtp.node",
)
# Commands that are never forked: they read OpenSSL's settings from the environment, or their
# start-up time is measured.
OTHERS = {"audit", "demo", "probe", "tlsa", "--version"}
_STARTED_WITH = ("PYTHON", "LANG", "LC_", "LD_", "OPENSSL")
_IN_NAMESPACE = ["ip", "netns", "exec"]
_CLONE_NEWNET = 0x40000000


def _fixed(environment):
    """Return the environment variables that are read at start-up, which a fork cannot change."""
    return {key: value for key, value in environment.items() if key.startswith(_STARTED_WITH)}


class _Origin:
    """The preloaded parent process of all forks, started when the first command needs it."""

    def __init__(self, modules, environment):
        self.environment = _fixed(environment)
        self._lock = threading.Lock()
        self._link, other = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with other:
            words = [sys.executable, __file__, str(other.fileno()), *modules]
            environment = {**environment, "PYTHONUNBUFFERED": "1"}
            self._process = subprocess.Popen(
                words, pass_fds=[other.fileno()], env=environment, start_new_session=True
            )
        atexit.register(self.close)

    def close(self):
        """Stop the preloaded parent process."""
        self._link.close()
        self._process.wait()

    def ask(self, request, descriptors=()):
        with self._lock:
            socket.send_fds(self._link, [json.dumps(request).encode()], descriptors)
            return json.loads(self._link.recv(1 << 16))


@cache
def _origin():
    return _Origin(IMPORTED, os.environ)


@cache
def _origin_of_checkers():
    return _Origin([_CHECKER], _environment_of_checkers())


def _environment_of_checkers():
    environment = dict(os.environ)
    prepare_handshakes(environment)
    return environment


def forked_checker():
    """Replace `spawn_checker` for a server that runs in the test's own process."""
    origin, environment = _origin_of_checkers(), _environment_of_checkers()
    if origin.environment != _fixed(environment):
        return spawn_checker()
    ours, theirs = socket.socketpair()
    with theirs:
        process = Forked(origin, [_CHECKER], None, environment, [theirs.fileno(), 1, 2])
    return _ForkedChecker(process, ours)


class _ForkedChecker(CheckerProcess):
    """A checker that is the child of the preloaded process, which therefore waits for it."""

    def __init__(self, process, channel):
        super().__init__(process.pid, channel)
        self._process = process

    def kill(self):
        self.is_gone = True
        self._process.send_signal(signal.SIGKILL)
        self._process.wait()


def forked(command, output, errors, env=None):
    """Run a command line in a fork; return None if it must be started normally instead."""
    command, namespace = list(map(str, command)), None
    if command[:3] == _IN_NAMESPACE:
        namespace, command = command[3], command[4:]
    program = next((each for each in (RRDNS, SMTP_NODE) if command[: len(each)] == each), None)
    if program is None:
        return None
    words = command[len(program) :]
    if program == RRDNS and not OTHERS.isdisjoint(words):
        return None
    environment = {**os.environ, **(env or {})}
    if _origin().environment != _fixed(environment):
        return None
    with Path(os.devnull).open() as nothing:
        streams = [nothing.fileno(), output.fileno(), errors.fileno()]
        return Forked(_origin(), [program[-1], *words], namespace, environment, streams)


class Forked:
    """A command that runs in a fork, with the part of Popen's interface that the tests use."""

    def __init__(self, origin, words, namespace, environment, streams):
        self._origin = origin
        self.args = words
        self.returncode = None
        request = {
            "words": words,
            "namespace": namespace,
            "directory": str(Path.cwd()),
            "environment": environment,
        }
        self.pid = origin.ask(request, streams)

    def poll(self):
        if self.returncode is None:
            self.returncode = self._origin.ask({"pid": self.pid})
        return self.returncode

    def wait(self, timeout=None):
        if self.poll() is None:
            ended = os.pidfd_open(self.pid)
            try:
                if not select.select([ended], [], [], timeout)[0]:
                    raise subprocess.TimeoutExpired(self.args, timeout)
            finally:
                os.close(ended)
        return self.poll()

    def send_signal(self, number):
        if self.poll() is None:
            os.kill(self.pid, number)

    def terminate(self):
        self.send_signal(signal.SIGTERM)


def enter(namespace):
    """Move the calling thread into the named network namespace."""
    with Path("/run/netns", namespace).open() as file:
        if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), _CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), "setns")


def _serve(link):
    """Fork for each request; return in the fork, ready to run the command."""
    while True:
        data, descriptors, _, _ = socket.recv_fds(link, 1 << 20, 3)
        if not data:
            os._exit(0)
        request = json.loads(data)
        if "pid" in request:
            pid, status = os.waitpid(request["pid"], os.WNOHANG)
            answer = os.waitstatus_to_exitcode(status) if pid else None
        elif not (answer := os.fork()):
            link.close()
            os.setsid()
            for number, descriptor in enumerate(descriptors):
                os.dup2(descriptor, number)
                os.close(descriptor)
            if request["namespace"]:
                enter(request["namespace"])
            os.chdir(request["directory"])
            os.environ.clear()
            os.environ.update(request["environment"])
            sys.argv = request["words"]
            return
        for descriptor in descriptors:
            os.close(descriptor)
        link.send(json.dumps(answer).encode())


def _run(program):
    """Run the program of a fork, and return its exit status."""
    if program == SMTP_NODE[-1]:
        asyncio.run(sys.modules["support.smtp.node"].main(sys.argv[1:]))
        return 0
    if program == _CHECKER:
        # Its channel to the server arrives as standard input.
        sys.modules[_CHECKER].run(0)
        return 0
    try:
        sys.modules["rrdns.__main__"].main()
    except SystemExit as ended:
        if isinstance(ended.code, int):
            return ended.code
        raise
    return 0


def _end(status):
    """Exit as Python does: join all threads and run the atexit handlers first."""
    threading._shutdown()
    atexit._run_exitfuncs()
    try:
        sys.stdout.flush()
        sys.stderr.flush()
    except OSError:
        # Flushing the output failed: exit normally, so that Python reports the error.
        sys.exit(status)
    os._exit(status)


if __name__ == "__main__":
    sys.path.append(str(Path(__file__).parents[2]))
    for _name in sys.argv[2:]:
        importlib.import_module(_name)
    gc.freeze()
    _serve(socket.socket(fileno=int(sys.argv[1])))
    gc.unfreeze()
    _end(_run(sys.argv[0]))
