"""The connections of the compiled TCP loops: who may come in, and who has to leave.

They stand in the order of their last activity, and those of one client are found together. One lock
covers this order and the line of misses; nobody holds it while it waits for anything else.

A connection belongs to the thread that got its event, until that arms it again: only this thread
closes it and uses its octets. Any thread may shut a listed one down, which gives its owner an event.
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
    CLIENTS = 4096          # a power of two
    IPV6_CLIENT = 7         # a /56

cdef struct door_t:
    pthread_mutex_t lock
    connection_t ends       # before the oldest and behind the newest
    connection_t *clients[CLIENTS]
    connection_t *first_miss
    connection_t *last_miss
    uint8_t is_awake        # the control side looks at the misses
    const networks_t *exempt
    uint32_t listed
    uint32_t most
    uint32_t most_of_client
    uint64_t over_limit
    uint64_t over_client_limit


cdef inline void open_door(door_t *door) noexcept nogil:
    memset(door, 0, sizeof(door_t))
    pthread_mutex_init(&door.lock, NULL)
    door.ends.newer = door.ends.older = &door.ends


cdef inline bint admit(door_t *door, connection_t *connection, int64_t now) noexcept nogil:
    """List a new connection, or return False: its client has as many as it may."""
    cdef uint32_t octets = 4 if connection.client_octets == 4 else IPV6_CLIENT, found = 0
    cdef connection_t **bucket = &door.clients[hash_of(connection.client, octets) & (CLIENTS - 1)]
    cdef connection_t *other
    pthread_mutex_lock(&door.lock)
    if not has_client(door.exempt, connection.client, connection.client_octets):
        other = bucket[0]
        while other != NULL:
            found += (
                other.client_octets == connection.client_octets
                and memcmp(other.client, connection.client, octets) == 0
            )
            other = other.next
        if found >= door.most_of_client:
            count(&door.over_client_limit, 1)
            pthread_mutex_unlock(&door.lock)
            return False
    while door.listed and door.listed >= door.most:
        cut(door, door.ends.newer)
        count(&door.over_limit, 1)
    connection.next = bucket[0]
    connection.place = bucket
    if connection.next != NULL:
        connection.next.place = &connection.next
    bucket[0] = connection
    door.listed += 1
    make_newest(door, connection, now)
    pthread_mutex_unlock(&door.lock)
    return True


cdef inline void make_newest(door_t *door, connection_t *connection, int64_t now) noexcept nogil:
    connection.active_at = now
    connection.newer = &door.ends
    connection.older = door.ends.older
    connection.older.newer = connection
    door.ends.older = connection


cdef inline void note_activity(door_t *door, connection_t *connection, int64_t now) noexcept nogil:
    """Record that a client got an answer, or took a part of one."""
    pthread_mutex_lock(&door.lock)
    renew(door, connection, now)
    pthread_mutex_unlock(&door.lock)


cdef inline void renew(door_t *door, connection_t *connection, int64_t now) noexcept nogil:
    """Make a connection the newest, where it is still listed; with the lock."""
    if connection.newer != NULL:
        connection.newer.older = connection.older
        connection.older.newer = connection.newer
        make_newest(door, connection, now)


cdef inline void unlist(door_t *door, connection_t *connection) noexcept nogil:
    """Take a connection off the list, where it is still there; with the lock."""
    if connection.newer == NULL:
        return
    connection.newer.older = connection.older
    connection.older.newer = connection.newer
    connection.newer = NULL
    connection.place[0] = connection.next
    if connection.next != NULL:
        connection.next.place = connection.place
    door.listed -= 1


cdef inline void cut(door_t *door, connection_t *connection) noexcept nogil:
    """Have a listed connection closed by its owner; with the lock."""
    unlist(door, connection)
    shutdown(connection.descriptor, SHUT_RDWR)


cdef inline uint32_t cut_oldest(door_t *door, uint32_t most, int64_t until) noexcept nogil:
    """Cut at most `most` that have been idle since `until` (milliseconds); return the number."""
    cdef uint32_t done = 0
    pthread_mutex_lock(&door.lock)
    while done < most and door.listed and door.ends.newer.active_at <= until:
        cut(door, door.ends.newer)
        done += 1
    pthread_mutex_unlock(&door.lock)
    return done


cdef inline uint32_t listed(door_t *door) noexcept nogil:
    """Return the number of open connections."""
    cdef uint32_t found
    pthread_mutex_lock(&door.lock)
    found = door.listed
    pthread_mutex_unlock(&door.lock)
    return found


cdef inline bint is_listed(door_t *door, const connection_t *connection) noexcept nogil:
    """Tell whether a connection is open, and was not cut."""
    cdef bint found
    pthread_mutex_lock(&door.lock)
    found = connection.newer != NULL
    pthread_mutex_unlock(&door.lock)
    return found


cdef inline void end_reading(door_t *door) noexcept nogil:
    """Let each connection end once everything that has arrived is answered."""
    cdef connection_t *connection
    pthread_mutex_lock(&door.lock)
    connection = door.ends.newer
    while connection != &door.ends:
        shutdown(connection.descriptor, SHUT_RD)
        connection = connection.newer
    pthread_mutex_unlock(&door.lock)


# --- the line of misses -----------------------------------------------------------------------

cdef inline bint put_miss(door_t *door, connection_t *connection) noexcept nogil:
    """Hand a connection to the control side; return whether that has to be woken."""
    cdef bint is_asleep
    connection.later = NULL
    pthread_mutex_lock(&door.lock)
    if door.first_miss == NULL:
        door.first_miss = connection
    else:
        door.last_miss.later = connection
    door.last_miss = connection
    is_asleep = not door.is_awake
    door.is_awake = True
    pthread_mutex_unlock(&door.lock)
    return is_asleep


cdef inline void renew_waiting(door_t *door, int64_t now) noexcept nogil:
    """Count those as active that wait for the control side: they are owed an answer."""
    cdef connection_t *connection
    pthread_mutex_lock(&door.lock)
    connection = door.first_miss
    while connection != NULL:
        renew(door, connection, now)
        connection = connection.later
    pthread_mutex_unlock(&door.lock)


cdef inline connection_t *first_miss(door_t *door) noexcept nogil:
    """Return the connection that has waited longest; NULL: there is none."""
    cdef connection_t *connection
    pthread_mutex_lock(&door.lock)
    connection = door.first_miss
    pthread_mutex_unlock(&door.lock)
    return connection


cdef inline connection_t *take_miss(door_t *door) noexcept nogil:
    """Take the first connection out of the line of misses; NULL: there is none."""
    cdef connection_t *connection
    pthread_mutex_lock(&door.lock)
    connection = door.first_miss
    if connection != NULL:
        door.first_miss = connection.later
    pthread_mutex_unlock(&door.lock)
    return connection


cdef inline bint may_sleep(door_t *door) noexcept nogil:
    """Have the next miss wake the control side; False: one waits already."""
    cdef bint is_empty
    pthread_mutex_lock(&door.lock)
    is_empty = door.first_miss == NULL
    door.is_awake = not is_empty
    pthread_mutex_unlock(&door.lock)
    return is_empty
