"""A failed system call affects no query but its own, and a server that cannot receive says so."""

import signal
import subprocess
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from urllib.error import HTTPError

import pytest
from dnslib import DNSRecord
from support.machines.programs import require_compiler
from support.servers.forking import with_constants
from support.servers.serving import fetch
from support.servers.victim import ADDRESSES, DEADLINE_SECONDS, Victim, assert_answers, udp, victim
from support.stages.executors import require_native
from support.waiting import wait_until
from support.wire.queries import make_query

from rrdns.model.rrtypes import ANY
from rrdns.server.udp import BATCH

# A preloaded C library that makes system calls fail in a fixed pattern, using one counter per call.
SHIM = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <sys/epoll.h>
#include <sys/socket.h>

static unsigned received, sent, one, added;

static void *next(const char *name) { return dlsym(RTLD_NEXT, name); }

static int fails(int code) { errno = code; return -1; }

int recvmmsg(int fd, struct mmsghdr *to, unsigned count, int flags, struct timespec *wait) {
    int (*real)(int, struct mmsghdr *, unsigned, int, struct timespec *) = next("recvmmsg");
    switch (received++ % 4) {
    case 1: return fails(EINTR);
    case 2: return fails(ECONNREFUSED);
    }
    return real(fd, to, count, flags, wait);
}

int sendmmsg(int fd, struct mmsghdr *what, unsigned count, int flags) {
    int (*real)(int, struct mmsghdr *, unsigned, int) = next("sendmmsg");
    switch (sent++ % 6) {
    case 0: return fails(EINTR);
    case 1: return real(fd, what, 1, flags);
    case 3: return fails(EAGAIN);
    case 5: return fails(EINVAL);
    }
    return real(fd, what, (count + 1) / 2, flags);
}

ssize_t sendmsg(int fd, const struct msghdr *what, int flags) {
    ssize_t (*real)(int, const struct msghdr *, int) = next("sendmsg");
    int type = 0;
    socklen_t size = sizeof type;
    getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &size);
    if (type == SOCK_DGRAM && flags & MSG_DONTWAIT)
        switch (one++ % 3) {
        case 0: return fails(EINTR);
        case 1: return fails(EAGAIN);
        }
    return real(fd, what, flags);
}

int epoll_ctl(int epoll, int operation, int fd, struct epoll_event *event) {
    int (*real)(int, int, int, struct epoll_event *) = next("epoll_ctl");
    struct sockaddr_storage peer;
    socklen_t size = sizeof peer;
    if (operation == EPOLL_CTL_ADD && event->events & EPOLLONESHOT
        && getpeername(fd, (struct sockaddr *) &peer, &size) == 0 && added++ % 2 == 0)
        return fails(ENOSPC);
    return real(epoll, operation, fd, event);
}
"""


# Like gVisor, this library refuses MSG_WAITFORONE. While the file $BROKEN exists, it refuses all.
NO_WAITFORONE = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

int recvmmsg(int fd, struct mmsghdr *to, unsigned count, int flags, struct timespec *wait) {
    __typeof__(recvmmsg) *real = dlsym(RTLD_NEXT, "recvmmsg");
    if (flags & MSG_WAITFORONE || access(getenv("BROKEN"), F_OK) == 0) {
        errno = EINVAL;
        return -1;
    }
    /* Such a call would hold back the first query until the batch is full. */
    if (count > 1 && !(flags & MSG_DONTWAIT))
        abort();
    return real(fd, to, count, flags, wait);
}
"""


def preloading(code: str, directory: Path) -> list[str]:
    """Compile a library; return the prefix of a command that preloads it."""
    (directory / "shim.c").write_text(code)
    library = directory / "shim.so"
    source = str(directory / "shim.c")
    command = [require_compiler(), "-shared", "-fPIC", "-o", str(library), source, "-ldl"]
    subprocess.run(command, check=True, timeout=DEADLINE_SECONDS)
    return ["env", f"LD_PRELOAD={library}"]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Victim]:
    """A server whose system calls fail."""
    require_native()
    directory = tmp_path_factory.mktemp("shim")
    # With the smallest CPU budget, a busy machine takes too long for the test's ANY queries.
    full_budget = with_constants({"rrdns.server.miss_scheduler._MIN_SHARE": 0.5})
    prefix = [*preloading(SHIM, directory), *full_budget]
    with victim(directory, prefix=prefix, executor="native") as running:
        yield running


@pytest.fixture(params=["python", "native"])
def sandboxed(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Victim]:
    """A server without MSG_WAITFORONE, which cannot receive while the file `broken` exists."""
    if request.param == "native":
        require_native()
    prefix = [*preloading(NO_WAITFORONE, tmp_path), f"BROKEN={tmp_path}/broken"]
    with victim(tmp_path, prefix=prefix, executor=request.param) as running:
        yield running


def test_every_reply_is_sent_or_counted_as_not_sent(server: Victim) -> None:
    with udp(server.port) as asker:
        hits, misses = range(2000), range(2000, 2200)
        for ident in hits:
            asker.send(make_query("mx1.example.com.", ident=ident))
        for ident in misses:
            asker.send(make_query("mx1.example.com.", ANY, ident=ident))

        def settled() -> bool:
            asked = server.metric("rrdns_dns_requests_total", proto="udp")
            return asked == len(hits) + len(misses)

        wait_until(settled, DEADLINE_SECONDS, "all queries to arrive")
        unsent = server.metric("rrdns_dns_dropped_total", reason="send_error")
        asker.settimeout(DEADLINE_SECONDS)
        answered = Counter(
            int.from_bytes(asker.recv(4096)[:2], "big")
            for _ in range(len(hits) + len(misses) - int(unsent))
        )
        asker.settimeout(0)
        with pytest.raises(BlockingIOError):
            asker.recv(4096)
        assert set(answered.values()) == {1}
        # The injected faults lose some precompiled answers, each without affecting the rest of its
        # batch, and exactly half of the other answers.
        assert 0 < sum(ident in hits for ident in answered) < len(hits)
        assert sum(ident in misses for ident in answered) == len(misses) / 2
        assert server.metric("rrdns_dns_dropped_total", reason="receive_error") > 0


def test_a_connection_that_cannot_be_waited_for_is_closed(server: Victim) -> None:
    query = make_query("mx1.example.com.")
    answered = []
    for _ in range(4):
        with server.connect() as client:
            received = b""
            with suppress(ConnectionError):
                client.sendall(len(query).to_bytes(2, "big") + query)
                received = client.recv(4096)
            answered.append(received[2:4] == query[:2])
    # A query that has already arrived is answered without epoll, so some connections succeed.
    assert any(answered)
    wait_until(
        lambda: server.metric("rrdns_tcp_connections") == 0, DEADLINE_SECONDS, "none is open"
    )


def test_udp_is_answered_without_msg_waitforone(sandboxed: Victim) -> None:
    with udp(sandboxed.port) as asker:
        for count in (1, 2, BATCH, 2 * BATCH + 1, 1):
            # Suspend the server, so that the queries pile up in its socket.
            sandboxed.running.send(signal.SIGSTOP)
            for ident in range(count):
                asker.send(make_query("mx1.example.com.", ident=ident))
            sandboxed.running.send(signal.SIGCONT)
            replies = [DNSRecord.parse(asker.recv(4096)) for _ in range(count)]
            assert [reply.header.id for reply in replies] == list(range(count))
            assert all({str(each.rdata) for each in reply.rr} == ADDRESSES for reply in replies)
    assert sandboxed.metric("rrdns_dns_dropped_total") == 0


def test_a_server_is_unhealthy_while_its_receives_fail(sandboxed: Victim, tmp_path: Path) -> None:
    def health() -> str:
        try:
            return fetch(f"http://127.0.0.1:{sandboxed.http}/healthz").strip()
        except HTTPError as error:
            return "".join(error.__notes__)

    (tmp_path / "broken").touch()
    wait_until(lambda: "makes no progress" in health(), DEADLINE_SECONDS, "/healthz to fail")
    sandboxed.running.wait_for_output("event=loop_stuck")
    assert sandboxed.metric("rrdns_dns_dropped_total", reason="receive_error") > 0
    # No query is needed for the recovery, because the timeouts of an idle socket are progress.
    (tmp_path / "broken").unlink()
    wait_until(lambda: health() == "ok", DEADLINE_SECONDS, "/healthz to recover")
    assert_answers(sandboxed.port, 3)
