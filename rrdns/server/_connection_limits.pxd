"""Connection limits for the compiled TCP loops: admits new connections and evicts idle ones.

Connections are listed in order of last activity, and also hashed by client. One lock protects these
lists and the queue of misses; it is never held while waiting for anything else.

A connection belongs to the thread that received its epoll event, until that thread rearms it. Only
the owner may close it or use its buffers. Any thread may call shutdown() on a listed connection,
which generates an event for an owner to handle.
"""

from libc.stdint cimport int64_t, uint8_t, uint32_t, uint64_t
from libc.string cimport memcmp, memset

from rrdns.executor._limits cimport networks_t
from rrdns.executor._native cimport has_client
from rrdns.model._shared cimport count, hash_of
from rrdns.server._batch cimport SHUT_RD, shutdown
from rrdns.server._stream cimport connection_t
from rrdns.server._posix cimport (
    pthread_mutex_init, pthread_mutex_lock, pthread_mutex_t, pthread_mutex_unlock,
)

cdef extern from "<sys/socket.h>" nogil:
    enum:
        SHUT_RDWR

cdef enum:
    CLIENTS = 4096          # number of hash buckets for clients; must be a power of two
    IPV6_CLIENT = 7         # IPv6 addresses in one /56 (7 bytes) count as one client

cdef struct limiter_t:
    pthread_mutex_t lock
    connection_t ends       # sentinel of the circular list of connections, ordered by activity
    connection_t *clients[CLIENTS]
    connection_t *first_miss
    connection_t *last_miss
    # The control thread is already answering queued queries, and needs no wake-up.
    uint8_t is_awake
    const networks_t *exempt
    uint32_t listed
    uint32_t most
    uint32_t most_of_client
    uint64_t over_limit
    uint64_t over_client_limit


cdef inline void open_limiter(limiter_t *limiter) noexcept nogil:
    memset(limiter, 0, sizeof(limiter_t))
    pthread_mutex_init(&limiter.lock, NULL)
    limiter.ends.newer = limiter.ends.older = &limiter.ends


cdef inline bint admit(limiter_t *limiter, connection_t *connection, int64_t now) noexcept nogil:
    """Add a connection, evicting the idlest if full; False if its client is at its limit."""
    cdef uint32_t octets = 4 if connection.client_octets == 4 else IPV6_CLIENT, found = 0
    cdef connection_t **bucket = &limiter.clients[
        hash_of(connection.client, octets) & (CLIENTS - 1)
    ]
    cdef connection_t *other
    pthread_mutex_lock(&limiter.lock)
    if not has_client(limiter.exempt, connection.client, connection.client_octets):
        other = bucket[0]
        while other != NULL:
            found += (
                other.client_octets == connection.client_octets
                and memcmp(other.client, connection.client, octets) == 0
            )
            other = other.next
        if found >= limiter.most_of_client:
            count(&limiter.over_client_limit, 1)
            pthread_mutex_unlock(&limiter.lock)
            return False
    while limiter.listed and limiter.listed >= limiter.most:
        cut(limiter, limiter.ends.newer)
        count(&limiter.over_limit, 1)
    connection.next = bucket[0]
    connection.place = bucket
    if connection.next != NULL:
        connection.next.place = &connection.next
    bucket[0] = connection
    limiter.listed += 1
    make_newest(limiter, connection, now)
    pthread_mutex_unlock(&limiter.lock)
    return True


cdef inline void make_newest(
    limiter_t *limiter, connection_t *connection, int64_t now
) noexcept nogil:
    connection.active_at = now
    connection.newer = &limiter.ends
    connection.older = limiter.ends.older
    connection.older.newer = connection
    limiter.ends.older = connection


cdef inline void note_activity(
    limiter_t *limiter, connection_t *connection, int64_t now
) noexcept nogil:
    """Reset a connection's idle time, after reply bytes were sent to its client."""
    pthread_mutex_lock(&limiter.lock)
    renew(limiter, connection, now)
    pthread_mutex_unlock(&limiter.lock)


cdef inline void renew(limiter_t *limiter, connection_t *connection, int64_t now) noexcept nogil:
    """Mark a connection as most recently active, if still listed. The caller holds the lock."""
    if connection.newer != NULL:
        connection.newer.older = connection.older
        connection.older.newer = connection.newer
        make_newest(limiter, connection, now)


cdef inline void unlist(limiter_t *limiter, connection_t *connection) noexcept nogil:
    """Remove a connection from both lists, if still listed. The caller holds the lock."""
    if connection.newer == NULL:
        return
    connection.newer.older = connection.older
    connection.older.newer = connection.newer
    connection.newer = NULL
    connection.place[0] = connection.next
    if connection.next != NULL:
        connection.next.place = connection.place
    limiter.listed -= 1


cdef inline void cut(limiter_t *limiter, connection_t *connection) noexcept nogil:
    """Shut a connection down, so that its owning thread closes it. The caller holds the lock."""
    unlist(limiter, connection)
    shutdown(connection.descriptor, SHUT_RDWR)


cdef inline uint32_t cut_oldest(limiter_t *limiter, uint32_t most, int64_t until) noexcept nogil:
    """Shut down up to `most` connections idle since `until` (ms) or longer; return the count."""
    cdef uint32_t done = 0
    pthread_mutex_lock(&limiter.lock)
    while done < most and limiter.listed and limiter.ends.newer.active_at <= until:
        cut(limiter, limiter.ends.newer)
        done += 1
    pthread_mutex_unlock(&limiter.lock)
    return done


cdef inline uint32_t listed(limiter_t *limiter) noexcept nogil:
    """Return the number of open connections."""
    cdef uint32_t found
    pthread_mutex_lock(&limiter.lock)
    found = limiter.listed
    pthread_mutex_unlock(&limiter.lock)
    return found


cdef inline bint is_listed(limiter_t *limiter, const connection_t *connection) noexcept nogil:
    """Return whether a connection is still open, and has not been evicted."""
    cdef bint found
    pthread_mutex_lock(&limiter.lock)
    found = connection.newer != NULL
    pthread_mutex_unlock(&limiter.lock)
    return found


cdef inline void end_reading(limiter_t *limiter) noexcept nogil:
    """Let each connection end once everything that has arrived is answered."""
    cdef connection_t *connection
    pthread_mutex_lock(&limiter.lock)
    connection = limiter.ends.newer
    while connection != &limiter.ends:
        shutdown(connection.descriptor, SHUT_RD)
        connection = connection.newer
    pthread_mutex_unlock(&limiter.lock)


# --- The queue of connections whose query has no precompiled answer (a miss) ------------------

cdef inline bint put_miss(limiter_t *limiter, connection_t *connection) noexcept nogil:
    """Queue a connection whose query the control thread must answer; True: wake that thread."""
    cdef bint is_asleep
    connection.later = NULL
    pthread_mutex_lock(&limiter.lock)
    if limiter.first_miss == NULL:
        limiter.first_miss = connection
    else:
        limiter.last_miss.later = connection
    limiter.last_miss = connection
    is_asleep = not limiter.is_awake
    limiter.is_awake = True
    pthread_mutex_unlock(&limiter.lock)
    return is_asleep


cdef inline void renew_waiting(limiter_t *limiter, int64_t now) noexcept nogil:
    """Reset the idle time of connections that are waiting for the control thread to answer."""
    cdef connection_t *connection
    pthread_mutex_lock(&limiter.lock)
    connection = limiter.first_miss
    while connection != NULL:
        renew(limiter, connection, now)
        connection = connection.later
    pthread_mutex_unlock(&limiter.lock)


cdef inline connection_t *first_miss(limiter_t *limiter) noexcept nogil:
    """Return the connection that has waited longest for the control thread, or NULL.

    It stays in the queue.
    """
    cdef connection_t *connection
    pthread_mutex_lock(&limiter.lock)
    connection = limiter.first_miss
    pthread_mutex_unlock(&limiter.lock)
    return connection


cdef inline connection_t *take_miss(limiter_t *limiter) noexcept nogil:
    """Dequeue and return the connection that has waited longest for an answer, or NULL."""
    cdef connection_t *connection
    pthread_mutex_lock(&limiter.lock)
    connection = limiter.first_miss
    if connection != NULL:
        limiter.first_miss = connection.later
    pthread_mutex_unlock(&limiter.lock)
    return connection


cdef inline bint may_sleep(limiter_t *limiter) noexcept nogil:
    """Ask to wake the control thread when a query is queued for it; False if one already is."""
    cdef bint is_empty
    pthread_mutex_lock(&limiter.lock)
    is_empty = limiter.first_miss == NULL
    limiter.is_awake = not is_empty
    pthread_mutex_unlock(&limiter.lock)
    return is_empty
