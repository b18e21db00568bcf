"""The compiled TCP loops: threads that share one epoll and answer queries from the table.

Each event goes to one thread (EPOLLONESHOT), which reads and answers a limited amount and then
rearms the connection, so that it queues behind all others that are ready. "Greedy" clients, which
send more than one turn can answer, move to a second epoll that counts as a single connection in the
first. The threads run without the GIL.

A table miss pauses its connection, which is queued until the control thread has the reply.
`_connection_limits.pxd` has that queue and the rules for who owns a connection.
"""

from libc.errno cimport EAGAIN, EINTR, EMFILE, ENFILE, ENOBUFS, ENOMEM, errno
from libc.stdint cimport int32_t, int64_t, uint8_t, uint16_t, uint32_t, uint64_t
from libc.stdlib cimport calloc, free, malloc, realloc
from libc.string cimport memcpy, memmove

from rrdns.executor._native cimport (
    MISS, RESPONSE, SHORT, NativeExecutor, NativeNetworks, adopt_offered, execute,
)
from rrdns.model._shared cimport __ATOMIC_SEQ_CST, __atomic_load_n, __atomic_store_n, count, counted
from rrdns.server._batch cimport MSG_DONTWAIT, MSG_TRUNC
from rrdns.server._connection_limits cimport (
    admit, cut_oldest, limiter_t, end_reading, first_miss, is_listed, listed, may_sleep,
    note_activity, open_limiter, put_miss, renew_waiting, take_miss, unlist,
)
from rrdns.server._stream cimport (
    EFD_CLOEXEC, EFD_NONBLOCK, EPOLLIN, EPOLLONESHOT, EPOLLOUT, EPOLL_CLOEXEC, EPOLL_CTL_ADD,
    EPOLL_CTL_DEL, EPOLL_CTL_MOD, MSG_NOSIGNAL, QUERY_OCTETS, SOCK_CLOEXEC, SOCK_NONBLOCK, accept4,
    close, connection_t, epoll_create1, epoll_ctl, epoll_event, epoll_wait, eventfd, has_message,
    kept, message_octets, recv, send, sockaddr, taken,
)
from rrdns.server._posix cimport (
    CLOCK_MONOTONIC_COARSE, eventfd_write, milliseconds_of, pthread_mutex_destroy,
    pthread_mutex_init, pthread_mutex_lock, pthread_mutex_t, pthread_mutex_unlock,
)

include "native/tcpbuffers.pxi"
include "native/tcploops.pxi"

_RESPONSE = b"\0\0\x80" + bytes(9)


cdef class TcpCore(TcpLoops):
    # --- Connection management, called by the control thread ----------------------------------

    def listen(self, int descriptor, uint8_t slot, bint is_ipv6):
        cdef connection_t *listener = <connection_t *> calloc(1, sizeof(connection_t))
        if listener == NULL:
            raise MemoryError
        listener.descriptor = descriptor
        listener.is_listener = True
        listener.slot = slot
        listener.client_octets = 16 if is_ipv6 else 4
        listener.later = self._listeners
        self._listeners = listener
        if not self._arm(EPOLL_CTL_ADD, listener, EPOLLIN):
            raise OSError(errno, "no connection can be waited for")

    def accept_again(self):
        cdef connection_t *listener = self._listeners
        while listener != NULL:
            self._arm(EPOLL_CTL_MOD, listener, EPOLLIN)
            listener = listener.later

    def take_shortage(self):
        cdef uint64_t shortage = __atomic_load_n(&self._shortage, __ATOMIC_SEQ_CST)
        __atomic_store_n(&self._shortage, 0, __ATOMIC_SEQ_CST)
        return shortage

    def limit_connections(self, uint32_t most, uint32_t most_of_client, NativeNetworks exempt):
        pthread_mutex_lock(&self._limiter.lock)
        self._limiter.most = most
        self._limiter.most_of_client = most_of_client
        self._limiter.exempt = &exempt.raw
        pthread_mutex_unlock(&self._limiter.lock)
        self._exempt = exempt

    def cut(self, uint32_t count):
        return cut_oldest(&self._limiter, count, milliseconds_of(CLOCK_MONOTONIC_COARSE))

    def cut_idle(self, double seconds):
        cdef int64_t now = milliseconds_of(CLOCK_MONOTONIC_COARSE)
        renew_waiting(&self._limiter, now)
        return cut_oldest(&self._limiter, listed(&self._limiter), now - <int64_t> (seconds * 1000))

    def end_reading(self):
        cdef connection_t *listener = self._listeners
        while listener != NULL:
            epoll_ctl(self._epoll, EPOLL_CTL_DEL, listener.descriptor, NULL)
            listener = listener.later
        end_reading(&self._limiter)

    def stop(self):
        __atomic_store_n(&self._stopping, 1, __ATOMIC_SEQ_CST)
        eventfd_write(self._end, 1)

    # --- Queries without a precompiled answer (misses), which the control thread answers ------

    def miss(self):
        cdef connection_t *connection = first_miss(&self._limiter)
        while connection != NULL and not is_listed(&self._limiter, connection):
            # The connection was evicted while queued: skip its query and free its descriptor.
            self._close(self._take_miss())
            connection = first_miss(&self._limiter)
        if connection == NULL:
            return None
        return (
            connection.unread[2:2 + min(message_octets(connection.unread), <uint32_t> QUERY_OCTETS)],
            connection.client[:connection.client_octets],
            connection.slot,
        )

    def post(self, bytes reply):
        cdef connection_t *connection = self._take_miss()
        cdef uint32_t size = 0 if reply is None else 2 + len(reply)
        cdef uint32_t length = message_octets(connection.unread)
        cdef uint32_t octets = min(length, <uint32_t> QUERY_OCTETS)
        cdef uint8_t *place
        connection.unread_size -= 2 + octets
        connection.skip = length - octets
        memmove(connection.unread, connection.unread + 2 + octets, connection.unread_size)
        if size:
            place = <uint8_t *> realloc(connection.unsent, connection.unsent_size + size)
            if place == NULL:
                self._close(connection)
                return
            connection.unsent = place
            place += connection.unsent_size
            place[0] = <uint8_t> (len(reply) >> 8)
            place[1] = <uint8_t> len(reply)
            memcpy(place + 2, <const uint8_t *> reply, len(reply))
            connection.unsent_size += size
        with nogil:
            # Continue serving the connection in this thread. Its next query often lacks a
            # precompiled answer too, so this saves a handoff.
            self._serve(connection, self._own)

    def hand_over(self):
        cdef connection_t *connection = self._take_miss()
        cdef uint32_t octets = 2 + message_octets(connection.unread)
        cdef uint32_t at = min(octets, connection.unread_size)
        unread = connection.unread[at:connection.unread_size]
        if at < octets:
            # The rest of an oversized message is still to come. Prefix it with a header that has QR
            # set, so that the new owner reads and discards it.
            unread = (len(_RESPONSE) + octets - at).to_bytes(2, "big") + _RESPONSE
        found = (connection.descriptor, connection.unsent[:connection.unsent_size], unread)
        epoll_ctl(self._line(connection), EPOLL_CTL_DEL, connection.descriptor, NULL)
        self._let_go(connection)
        free(connection)
        return found

    cdef connection_t *_take_miss(self) except NULL:
        cdef connection_t *connection = take_miss(&self._limiter)
        if connection == NULL:
            raise LookupError("no miss waits")
        return connection

    def sleep(self):
        return bool(may_sleep(&self._limiter))

    # --- Access to the executor, which the loops share with the control thread ----------------

    def execute(self, bytes packet, uint32_t slot, bytes client=bytes(4)):
        # Locking while holding the GIL cannot deadlock, because the loops never take the GIL.
        pthread_mutex_lock(&self._lock)
        try:
            return NativeExecutor.execute(self, packet, slot, client)
        finally:
            pthread_mutex_unlock(&self._lock)

    def turn(self, object host, int rrtype):
        pthread_mutex_lock(&self._lock)
        try:
            return NativeExecutor.turn(self, host, rrtype)
        finally:
            pthread_mutex_unlock(&self._lock)

    def adopt(self, object table):
        self.offer(table)
        pthread_mutex_lock(&self._lock)
        adopt_offered(self.state)
        pthread_mutex_unlock(&self._lock)
        self.release()

    def set_time(self, double unix_now):
        pthread_mutex_lock(&self._lock)
        NativeExecutor.set_time(self, unix_now)
        pthread_mutex_unlock(&self._lock)

    @property
    def connections(self):
        return listed(&self._limiter)

    @property
    def progress(self):
        return counted(&self._progress)

    @property
    def dropped(self):
        return {
            reason: times
            for reason, times in (
                ("tcp_limit", counted(&self._limiter.over_limit)),
                ("tcp_client_limit", counted(&self._limiter.over_client_limit)),
                ("short", counted(&self._short_packets)),
                ("response", counted(&self._responses)),
            )
            if times
        }
