"""Starts a server, verifies its answers, measures it under load, and stops it."""

import itertools
import os
import random
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path

import dns.exception
import dns.message
import dns.query
import dns.rcode
import dns.rdatatype

from bench.loads.accepting import accepting
from bench.loads.dnsperf import Answered
from bench.loads.messages import message
from bench.measure.cores import pinned, server_cpu
from bench.measure.cpu import spent, usage
from bench.servers.world import HOSTS, PREFERENCES, Job, Server

START_SECONDS = 300.0  # some servers need minutes to load 100,000 zones
_TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
_POLL_SECONDS = 0.002
_PATIENCE_SECONDS = 20.0
_END_SECONDS = 10.0
# The test suite uses the ports above this range.
_PORTS = range(10_000, 12_000)
# Hand out ports in sequence, because a port that was just returned may not be bound yet.
_turns = itertools.count(random.SystemRandom().randrange(len(_PORTS)))
_IN_MEMORY = Path("/dev/shm")


@dataclass(frozen=True, slots=True)
class Round:
    """One round of load on one server; `cpu_seconds` is its user and system time meanwhile."""

    answered: Answered
    cpu_seconds: float

    @property
    def cpu_us_per_query(self) -> float:
        """CPU microseconds for each answered query."""
        return self.cpu_seconds / self.answered.completed * 1e6


@dataclass(frozen=True, slots=True)
class Running:
    """A server that answers on a port of 127.0.0.1; its files are in `directory`.

    `start_seconds` is the time from its launch to its first answer.
    """

    name: str
    pid: int
    port: int
    directory: Path
    start_seconds: float

    def measure(self, drive: Callable[[int], Answered]) -> Round:
        """Run one round of load; raises RuntimeError on wrong answers or implausible figures."""
        measured = self.observe(drive)
        answered = measured.answered
        if answered.good != answered.completed or not answered.completed:
            raise RuntimeError(f"{self.name}: only {answered.good} valid answers in {answered}")
        return measured

    def observe(self, drive: Callable[[int], Answered]) -> Round:
        """Run one round of load and measure the CPU time, without checking the answers."""
        wall = time.monotonic()
        before = usage(self.pid)
        answered = drive(self.port)
        taken = spent(before, usage(self.pid), _TICKS_PER_SECOND)
        wall = time.monotonic() - wall
        # The margin allows for CPU times that are rounded to ticks of 10 ms for each process.
        if not 0 < taken <= wall * (os.cpu_count() or 1) + 0.1:
            raise RuntimeError(f"{self.name}: {taken:.2f} s of CPU within {wall:.2f} s")
        return Round(answered, taken)


@contextmanager
def running(server: Server, program: str, job: Job, *cores: int | None) -> Iterator[Running]:
    """Start a server on `cores`, yield it once its answers are correct, and stop it afterwards."""
    command = [*pinned(*cores), *server.write(program, job)]
    log = job.directory / "output.txt"
    with log.open("wb") as output:
        began = time.monotonic()
        process = subprocess.Popen(
            command, stdout=output, stderr=output, cwd=job.directory, start_new_session=True
        )
    try:
        took = _wait_for_answers(server, process, job, began, log)
        yield Running(server.name, process.pid, job.port, job.directory, took)
    finally:
        end(process)


def end(process: subprocess.Popen[bytes]) -> None:
    """Stop a server, and kill whatever remains of its process group."""
    process.terminate()
    try:
        process.wait(_END_SECONDS)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)


@contextmanager
def started(servers: Iterable[Server], job: Job | None = None) -> Iterator[list[Running]]:
    """Start each of the servers that is installed, in its own directory, on the servers' core.

    `job` describes what they serve. Its directory and ports are replaced for each server.
    """
    given = job or Job(Path(), 0)
    with ExitStack() as stack:
        top = stack.enter_context(workplace())
        given = replace(given, accepting=stack.enter_context(accepting()))
        up = []
        for number, server in enumerate(servers):
            program = server.find()
            if program is not None:
                directory = top / str(number)
                directory.mkdir()
                own = replace(given, directory=directory, port=free_port())
                up.append(stack.enter_context(running(server, program, own, server_cpu())))
        yield up


@contextmanager
def workplace(parent: Path | None = None) -> Iterator[Path]:
    """Yield a temporary directory, in `parent` if given, and remove it afterwards."""
    with tempfile.TemporaryDirectory(prefix="rrdns-bench-", dir=parent) as directory:
        yield Path(directory)


@contextmanager
def memory_place() -> Iterator[Path]:
    """Yield a temporary directory in memory: some disks take minutes to delete many small files."""
    with workplace(_IN_MEMORY if _IN_MEMORY.is_dir() else None) as directory:
        yield directory


def free_port() -> int:
    """Return a port that is free for both UDP and TCP.

    The port is below Linux's ephemeral range, so no client socket can take it by chance.
    """
    while True:
        port = _PORTS[next(_turns) % len(_PORTS)]
        try:
            for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
                with socket.socket(socket.AF_INET, kind) as one:
                    one.bind(("0.0.0.0", port))
        except OSError:
            continue
        return port


def _wait_for_answers(
    server: Server, process: subprocess.Popen[bytes], job: Job, began: float, log: Path
) -> float:
    """Wait until the answers are correct; return the seconds from `began` to the first answer."""
    wrong = "no answer"
    took = _first_answer(process, job, began)
    if took is not None and not server.answers:
        return took
    end = time.monotonic() + _PATIENCE_SECONDS
    while took is not None and time.monotonic() < end and process.poll() is None:
        wrong = _wrong_answers(job)
        if not wrong:
            return took
        time.sleep(0.1)
    raise RuntimeError(f"{server.name} does not answer ({wrong}): {log.read_text()[-2000:]}")


def _first_answer(process: subprocess.Popen[bytes], job: Job, began: float) -> float | None:
    """Query the last domain until it is served; return the seconds since `began`, or None."""
    query = message(1, job.domains[-1], "MX")
    while time.monotonic() - began < START_SECONDS and process.poll() is None:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asking:
            asking.settimeout(0.1)
            asking.connect(("127.0.0.1", job.port))
            try:
                asking.send(query)
                reply = asking.recv(4096)
            except OSError:
                time.sleep(_POLL_SECONDS)
                continue
        if len(reply) > len(query) and not reply[3] & 15:
            return time.monotonic() - began
        time.sleep(_POLL_SECONDS)
    return None


def _wrong_answers(job: Job) -> str:
    """Describe the first wrong answer to the benchmark's queries; empty if all are correct."""
    names = [*((f"{host}.example.com", "A") for host in HOSTS), (job.domains[0], "MX")]
    for name, rrtype in names:
        query = dns.message.make_query(name, rrtype, use_edns=False)
        try:
            reply = dns.query.udp(query, "127.0.0.1", timeout=0.5, port=job.port)
        except (OSError, dns.exception.DNSException) as error:
            return f"{name} {rrtype}: {error!r}"
        want = (
            {f"{preference} {host}.example.com." for host, preference in PREFERENCES.items()}
            if rrtype == "MX"
            else set(HOSTS[name.split(".")[0]])
        )
        got = {
            rdata.to_text()
            for rrset in reply.answer
            if rrset.rdtype == dns.rdatatype.from_text(rrtype)
            for rdata in rrset
        }
        if reply.rcode() != dns.rcode.NOERROR or got != want:
            return f"{name} {rrtype}: {sorted(got)}"
    return ""
