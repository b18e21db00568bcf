# The worker threads of the TCP server: accept, read, answer, send.

cdef class TcpLoops(NativeExecutor):
    """The code that the TCP worker threads run; `TcpCore` adds the control thread's methods."""

    cdef limiter_t _limiter
    cdef pthread_mutex_t _lock       # protects the executor's mutable state
    cdef NativeNetworks _exempt
    # List of the listening sockets, linked through their `later` field.
    cdef connection_t *_listeners
    cdef worker_t *_own              # the control thread's buffers
    cdef int _epoll
    # A second epoll, nested in the first, for clients that pipeline many queries.
    cdef int _greedy
    # Placeholder connection that represents the nested epoll in the main one.
    cdef connection_t _crowd
    # Whether only one thread runs, so that listeners need no EPOLLONESHOT.
    cdef public bint is_alone
    cdef int _end
    cdef readonly int wake
    cdef uint64_t _stopping
    cdef uint64_t _progress
    cdef uint64_t _short_packets
    cdef uint64_t _responses
    cdef uint64_t _shortage

    def __cinit__(self, object table, uint32_t stagger=0):
        open_limiter(&self._limiter)
        pthread_mutex_init(&self._lock, NULL)
        self._epoll = epoll_create1(EPOLL_CLOEXEC)
        self._greedy = epoll_create1(EPOLL_CLOEXEC)
        self._end = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)
        self.wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)
        self._own = <worker_t *> malloc(sizeof(worker_t))
        if self._own == NULL:
            raise MemoryError
        if min(self._epoll, self._greedy, self._end, self.wake) < 0:
            raise OSError(errno, "no descriptor for the TCP loops")
        self._exempt = NativeNetworks(())
        self._limiter.exempt = &self._exempt.raw
        self._watch(self._greedy, &self._crowd)
        # The stop eventfd is registered with NULL in place of a connection.
        self._watch(self._end, NULL)

    def __dealloc__(self):
        cdef connection_t *listener
        while self._listeners != NULL:
            listener = self._listeners
            self._listeners = listener.later
            free(listener)
        free(self._own)
        for descriptor in (self._epoll, self._greedy, self._end, self.wake):
            if descriptor > 0:
                close(descriptor)
        pthread_mutex_destroy(&self._limiter.lock)
        pthread_mutex_destroy(&self._lock)

    cdef int _watch(self, int descriptor, connection_t *connection) except -1:
        """Add a descriptor to the main epoll, level-triggered and without EPOLLONESHOT."""
        cdef epoll_event event
        event.events = EPOLLIN
        event.data.ptr = connection
        if epoll_ctl(self._epoll, EPOLL_CTL_ADD, descriptor, &event) < 0:
            raise OSError(errno, "the TCP loops cannot wait for anything")
        return 0

    # --- The event loop of each worker thread -------------------------------------------------

    def run(self):
        cdef worker_t *worker = <worker_t *> malloc(sizeof(worker_t))
        if worker == NULL:
            raise MemoryError
        with nogil:
            while self._turn(worker):
                pass
        free(worker)

    cdef bint _turn(self, worker_t *worker) noexcept nogil:
        """Wait for epoll events and serve them; return False once the loop should exit."""
        cdef int found = epoll_wait(self._epoll, worker.events, EVENTS, IDLE_MILLISECONDS), index
        cdef connection_t *connection
        cdef bint is_busy = found == EVENTS
        cdef bint is_over = __atomic_load_n(&self._stopping, __ATOMIC_SEQ_CST)
        pthread_mutex_lock(&self._lock)
        adopt_offered(self.state)
        count(&self._progress, 1)
        pthread_mutex_unlock(&self._lock)
        for index in range(found):
            # An event of the nested epoll for pipelining clients may stand for many connections, so
            # the loop counts as busy.
            is_busy |= worker.events[index].data.ptr == <void *> &self._crowd
        for index in range(found):
            connection = <connection_t *> worker.events[index].data.ptr
            if connection == NULL:
                continue
            is_over = False
            if connection == &self._crowd:
                self._serve_greedy(worker)
            elif connection.is_listener:
                self._accept(connection, worker, is_busy)
            else:
                self._serve(connection, worker)
        return not is_over

    cdef void _serve_greedy(self, worker_t *worker) noexcept nogil:
        """Serve at most EVENTS heavily pipelining clients, so that others are not starved."""
        cdef int found = epoll_wait(self._greedy, worker.greedy, EVENTS, 0), index
        for index in range(found):
            self._serve(<connection_t *> worker.greedy[index].data.ptr, worker)

    cdef void _accept(
        self, connection_t *listener, worker_t *worker, bint is_busy
    ) noexcept nogil:
        """Accept connections and serve them immediately, as most clients have already sent a query.

        Normally only one is accepted, because a failed accept() costs more than another epoll
        event. A busy loop accepts several, because its next turn for the listener is far away.
        """
        cdef connection_t *accepted[ACCEPTED_AT_ONCE]
        cdef int most = ACCEPTED_AT_ONCE if is_busy else 1, count = 0, index
        while most and self._accept_one(listener, &accepted[count]):
            count += accepted[count] != NULL
            most -= 1
        if not self.is_alone and not __atomic_load_n(&self._shortage, __ATOMIC_SEQ_CST):
            # Rearm the listener first, so that another thread can accept while this one serves.
            self._arm(EPOLL_CTL_MOD, listener, EPOLLIN)
        for index in range(count):
            self._serve(accepted[index], worker)

    cdef bint _accept_one(
        self, connection_t *listener, connection_t **accepted
    ) noexcept nogil:
        """Accept one connection into `accepted` (NULL if rejected); False if accept() failed."""
        cdef uint8_t name[28]        # large enough for a sockaddr_in6
        cdef uint32_t octets = sizeof(name)
        cdef connection_t *connection
        cdef int shortage
        cdef int descriptor = accept4(
            listener.descriptor, <sockaddr *> name, &octets, SOCK_NONBLOCK | SOCK_CLOEXEC
        )
        if descriptor < 0:
            if errno == EMFILE or errno == ENFILE or errno == ENOBUFS or errno == ENOMEM:
                # Out of resources: the control thread frees some, then rearms the listener.
                shortage = errno
                if self.is_alone:
                    self._arm(EPOLL_CTL_MOD, listener, 0)
                __atomic_store_n(&self._shortage, shortage, __ATOMIC_SEQ_CST)
                eventfd_write(self.wake, 1)
            return False
        accepted[0] = NULL
        connection = <connection_t *> calloc(1, sizeof(connection_t))
        if connection == NULL:
            close(descriptor)
            return True
        connection.descriptor = descriptor
        connection.slot = listener.slot
        connection.client_octets = listener.client_octets
        memcpy(
            connection.client, name + (4 if listener.client_octets == 4 else 8),
            listener.client_octets,
        )
        if admit(&self._limiter, connection, milliseconds_of(CLOCK_MONOTONIC_COARSE)):
            accepted[0] = connection
        else:
            close(descriptor)
            free(connection)
        return True

    cdef void _serve(self, connection_t *connection, worker_t *worker) noexcept nogil:
        """Give a connection its turn: read a little, answer it, send, and arm it again."""
        cdef turn_t turn
        cdef ssize_t received = 1, sent = 0
        cdef bint is_cut = False, is_greedy
        turn.at = 0
        turn.is_miss = False
        turn.size = taken(&connection.unread, &connection.unread_size, worker.input)
        turn.written = taken(&connection.unsent, &connection.unsent_size, worker.output)
        if connection.skip:
            # Discard the rest of an oversized message; MSG_TRUNC avoids copying it.
            received = recv(
                connection.descriptor, NULL, connection.skip, MSG_DONTWAIT | MSG_TRUNC
            )
            connection.skip -= max(received, 0)
        elif turn.size < INPUT_OCTETS:
            received = recv(
                connection.descriptor, worker.input + turn.size, INPUT_OCTETS - turn.size,
                MSG_DONTWAIT,
            )
            turn.size += max(received, 0)
        if received < 0:
            is_cut = errno != EAGAIN and errno != EINTR
        is_greedy = turn.size == INPUT_OCTETS or received >= INPUT_OCTETS
        if not is_cut:
            self._answer(connection, worker, &turn)
            if turn.written:
                sent = send(
                    connection.descriptor, worker.output, turn.written, MSG_DONTWAIT | MSG_NOSIGNAL
                )
                if sent > 0:
                    # Only sent bytes count as activity, so a client cannot keep a connection open
                    # by trickling input.
                    note_activity(
                        &self._limiter, connection, milliseconds_of(CLOCK_MONOTONIC_COARSE)
                    )
                elif sent < 0:
                    is_cut = errno != EAGAIN and errno != EINTR
                    sent = 0
            is_cut = (
                is_cut
                or not kept(
                    &connection.unsent, &connection.unsent_size,
                    worker.output + sent, turn.written - sent,
                )
                or not kept(
                    &connection.unread, &connection.unread_size,
                    worker.input + turn.at, turn.size - turn.at,
                )
            )
        if is_cut:
            self._close(connection)
        elif turn.is_miss:
            if put_miss(&self._limiter, connection):
                eventfd_write(self.wake, 1)
        elif connection.unsent_size or has_message(connection):
            # Work remains. EPOLLOUT fires as soon as the socket is writable, which requeues the
            # connection behind the others.
            self._wait(connection, EPOLLOUT, is_greedy)
        elif received == 0:
            # The client closed its sending side, and all its answers are sent.
            self._close(connection)
        else:
            self._wait(connection, EPOLLIN, is_greedy)

    cdef void _answer(
        self, connection_t *connection, worker_t *worker, turn_t *turn
    ) noexcept nogil:
        """Answer buffered queries until one has no precompiled reply, or the output is full."""
        cdef uint8_t *place
        cdef uint32_t length, octets
        cdef int32_t size
        pthread_mutex_lock(&self._lock)
        while True:
            octets = min(connection.skip, turn.size - turn.at)
            connection.skip -= octets
            turn.at += octets
            if turn.size - turn.at < 2 or turn.written > ENOUGH_OCTETS:
                break
            length = message_octets(worker.input + turn.at)
            octets = min(length, <uint32_t> QUERY_OCTETS)
            if turn.size - turn.at < 2 + octets:
                break
            place = worker.output + turn.written
            memcpy(place + 2, worker.input + turn.at + 2, octets)
            size = execute(
                self.state, place + 2, octets, REPLY_OCTETS,
                connection.client, connection.client_octets, connection.slot,
            )
            if size == MISS:
                turn.is_miss = True
                break
            turn.at += 2 + octets
            connection.skip = length - octets
            if size > 0:
                place[0] = <uint8_t> (size >> 8)
                place[1] = <uint8_t> size
                turn.written += 2 + size
            elif size == SHORT:
                count(&self._short_packets, 1)
            elif size == RESPONSE:
                count(&self._responses, 1)
        pthread_mutex_unlock(&self._lock)

    cdef void _wait(
        self, connection_t *connection, uint32_t events, bint is_greedy
    ) noexcept nogil:
        """Rearm a connection in the main epoll, or in the nested one if it pipelines heavily."""
        cdef int operation = EPOLL_CTL_MOD if connection.is_watched else EPOLL_CTL_ADD
        if connection.is_greedy != is_greedy:
            if connection.is_watched:
                epoll_ctl(self._line(connection), EPOLL_CTL_DEL, connection.descriptor, NULL)
            connection.is_greedy = is_greedy
            operation = EPOLL_CTL_ADD
        # Set `is_watched` first: once the connection is armed, another thread may own it.
        connection.is_watched = True
        if not self._arm(operation, connection, events):
            self._close(connection)

    cdef bint _arm(
        self, int operation, connection_t *connection, uint32_t events
    ) noexcept nogil:
        """Arm a connection so that one thread gets its next event; False if epoll_ctl fails."""
        cdef epoll_event event
        cdef bint stays_armed = events and connection.is_listener and self.is_alone
        event.events = events if stays_armed else events | EPOLLONESHOT
        event.data.ptr = connection
        return epoll_ctl(self._line(connection), operation, connection.descriptor, &event) == 0

    cdef int _line(self, connection_t *connection) noexcept nogil:
        return self._greedy if connection.is_greedy else self._epoll

    cdef void _close(self, connection_t *connection) noexcept nogil:
        self._let_go(connection)
        close(connection.descriptor)
        free(connection)

    cdef void _let_go(self, connection_t *connection) noexcept nogil:
        pthread_mutex_lock(&self._limiter.lock)
        unlist(&self._limiter, connection)
        pthread_mutex_unlock(&self._limiter.lock)
        free(connection.unread)
        free(connection.unsent)
