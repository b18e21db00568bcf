"""The state of one connection in the compiled TCP loops, and the system calls that they use.

Most connections have no buffers: memory is allocated only for unanswered input, and for replies
that the client has not read.
"""

from libc.stdint cimport uint8_t, uint32_t, int64_t
from libc.stdlib cimport free, malloc
from libc.string cimport memcpy

cdef extern from "<sys/epoll.h>" nogil:
    ctypedef union epoll_data_t:
        void *ptr
    struct epoll_event:
        uint32_t events
        epoll_data_t data
    enum:
        EPOLLIN
        EPOLLOUT
        EPOLLONESHOT
        EPOLL_CTL_ADD
        EPOLL_CTL_DEL
        EPOLL_CTL_MOD
        EPOLL_CLOEXEC
    int epoll_create1(int flags)
    int epoll_ctl(int epoll, int operation, int descriptor, epoll_event *event)
    int epoll_wait(int epoll, epoll_event *events, int count, int milliseconds)

cdef extern from "<sys/eventfd.h>" nogil:
    enum:
        EFD_CLOEXEC
        EFD_NONBLOCK
    int eventfd(unsigned int value, int flags)

cdef extern from "<unistd.h>" nogil:
    int close(int descriptor)

cdef extern from "<sys/socket.h>" nogil:
    struct sockaddr:
        pass
    enum:
        MSG_NOSIGNAL
        SOCK_NONBLOCK
        SOCK_CLOEXEC
    int accept4(int descriptor, sockaddr *name, uint32_t *octets, int flags)
    ssize_t recv(int descriptor, void *octets, size_t size, int flags)
    ssize_t send(int descriptor, const void *octets, size_t size, int flags)

cdef enum:
    # No real query is longer. The rest of a longer message is discarded.
    QUERY_OCTETS = 4096

cdef struct connection_t:
    connection_t *newer     # next connection in order of activity; NULL once this one is unlisted
    connection_t *older
    connection_t *next      # the next connection in the client's hash bucket
    connection_t **place    # the pointer to this connection in that bucket
    connection_t *later     # the next connection that waits for an answer from the control thread
    int64_t active_at       # time of the last activity, in milliseconds
    int descriptor
    uint8_t is_listener
    uint8_t is_watched      # whether the descriptor is registered with an epoll instance
    uint8_t is_greedy       # the client pipelined more queries than are answered per epoll event
    uint8_t slot
    uint8_t client_octets
    uint8_t client[16]
    uint32_t skip           # bytes of an oversized message still to be discarded
    uint32_t unread_size
    uint32_t unsent_size
    uint8_t *unread         # input that was received but is not answered yet
    uint8_t *unsent         # replies that could not be sent yet


cdef inline uint32_t message_octets(const uint8_t *at) noexcept nogil:
    return <uint32_t> at[0] << 8 | at[1]


cdef inline bint has_message(const connection_t *connection) noexcept nogil:
    """Return whether a complete query, or its first QUERY_OCTETS bytes, is buffered."""
    return connection.unread_size >= 2 and connection.unread_size >= 2 + min(
        message_octets(connection.unread), <uint32_t> QUERY_OCTETS
    )


cdef inline uint32_t taken(uint8_t **octets, uint32_t *size, uint8_t *to) noexcept nogil:
    """Move a connection's saved bytes to the thread's buffer `to`; return their number."""
    cdef uint32_t found = size[0]
    if found:
        memcpy(to, octets[0], found)
    if octets[0] != NULL:
        free(octets[0])
        octets[0] = NULL
        size[0] = 0
    return found


cdef inline bint kept(
    uint8_t **octets, uint32_t *size, const uint8_t *found, uint32_t count
) noexcept nogil:
    """Save bytes in a new buffer until the connection's next event; False if out of memory."""
    if count:
        octets[0] = <uint8_t *> malloc(count)
        if octets[0] == NULL:
            return False
        memcpy(octets[0], found, count)
        size[0] = count
    return True
