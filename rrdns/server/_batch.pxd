"""Batched UDP I/O: `recvmmsg` and `sendmmsg` over preallocated buffers.

The kernel writes a query and its client's address, the reply is written over the query, and the
same headers send it back. Between receives only the changed length fields are reset. A socket has
one address family, so the sizes of addresses and packet information are constant.
"""

from libc.errno cimport EINTR, EMSGSIZE, errno
from libc.stdint cimport uint8_t, uint32_t, uint64_t
from libc.stdlib cimport free
from libc.string cimport memset

from rrdns.model._shared cimport CACHE_LINE, new_lines, posix_memalign

cdef extern from "<sys/socket.h>" nogil:
    struct iovec:
        void *iov_base
        size_t iov_len
    struct msghdr:
        void *msg_name
        uint32_t msg_namelen
        iovec *msg_iov
        size_t msg_iovlen
        void *msg_control
        size_t msg_controllen
        int msg_flags
    struct mmsghdr:
        msghdr msg_hdr
        unsigned int msg_len
    enum:
        MSG_DONTWAIT
        MSG_WAITFORONE
        MSG_TRUNC
        SOL_SOCKET
        SHUT_RD
    int recvmmsg(int descriptor, mmsghdr *headers, unsigned int count, int flags, void *timeout)
    int sendmmsg(int descriptor, mmsghdr *headers, unsigned int count, int flags)
    ssize_t sendmsg(int descriptor, const msghdr *header, int flags)
    int shutdown(int descriptor, int how)
    size_t CMSG_SPACE(size_t size)
    size_t CMSG_LEN(size_t size)

cdef enum:
    BATCH = 64
    DATAGRAM_OCTETS = 4096
    # An odd number of cache lines, so that the datagrams do not all start in the same cache sets.
    STRIDE = DATAGRAM_OCTETS + 64
    NAME_OCTETS = 28        # size of sockaddr_in6, the larger of the two address structures
    CONTROL_OCTETS = 64
    INTERFACE_AT4 = 0       # offset of the interface index in in_pktinfo, which comes first
    INTERFACE_AT6 = 16      # offset of the interface index in in6_pktinfo, after the address

# The per-datagram buffers in which the kernel stores the source address and packet information.
cdef struct envelope_t:
    iovec vector
    uint8_t name[NAME_OCTETS]
    uint8_t gap[4]
    uint8_t control[CONTROL_OCTETS]
    uint8_t line[16]

cdef struct batch_t:
    mmsghdr *headers
    envelope_t *envelopes
    uint8_t *data           # the datagram buffers: BATCH of them, STRIDE bytes apart
    uint32_t name_octets
    uint32_t client_at      # offset of the IP address within the sockaddr
    uint32_t client_octets
    # Size of the packet information; 0 if the socket is bound to a single address.
    uint32_t control_octets
    uint8_t is_ipv6


cdef inline bint open_batch(batch_t *batch, bint is_ipv6, bint is_wildcard) noexcept nogil:
    """Allocate the buffers; False where there is no memory."""
    cdef uint32_t index
    cdef msghdr *header
    memset(batch, 0, sizeof(batch_t))
    batch.is_ipv6 = is_ipv6
    batch.name_octets = 28 if is_ipv6 else 16
    batch.client_at = 8 if is_ipv6 else 4
    batch.client_octets = 16 if is_ipv6 else 4
    if is_wildcard:
        batch.control_octets = CMSG_SPACE(20 if is_ipv6 else 12)
    batch.headers = <mmsghdr *> new_lines(BATCH * sizeof(mmsghdr))
    batch.envelopes = <envelope_t *> new_lines(BATCH * sizeof(envelope_t))
    if batch.headers == NULL or batch.envelopes == NULL:
        return False
    # Not zeroed, so that pages that never receive a datagram use no memory.
    if posix_memalign(<void **> &batch.data, CACHE_LINE, BATCH * STRIDE):
        return False
    for index in range(BATCH):
        header = &batch.headers[index].msg_hdr
        batch.envelopes[index].vector.iov_base = batch.data + index * STRIDE
        header.msg_iov = &batch.envelopes[index].vector
        header.msg_iovlen = 1
        header.msg_name = &batch.envelopes[index].name[0]
        if is_wildcard:
            header.msg_control = &batch.envelopes[index].control[0]
        rearm(batch, &batch.headers[index])
    return True


cdef inline void close_batch(batch_t *batch) noexcept nogil:
    free(batch.headers)
    free(batch.envelopes)
    free(batch.data)


cdef inline void rearm(batch_t *batch, mmsghdr *header) noexcept nogil:
    """Reset a header's length fields for the next `recvmmsg`."""
    header.msg_hdr.msg_namelen = batch.name_octets
    header.msg_hdr.msg_controllen = batch.control_octets
    header.msg_hdr.msg_iov.iov_len = DATAGRAM_OCTETS


cdef inline uint8_t *data_of(mmsghdr *header) noexcept nogil:
    return <uint8_t *> header.msg_hdr.msg_iov.iov_base


cdef inline const uint8_t *client_of(batch_t *batch, mmsghdr *header) noexcept nogil:
    return <const uint8_t *> header.msg_hdr.msg_name + batch.client_at


cdef inline bint is_to_group(batch_t *batch, msghdr *header) noexcept nogil:
    """Return whether a datagram was sent to a broadcast or multicast address.

    For IPv4 that is the case if the local address in `in_pktinfo` differs from the destination.
    A datagram that was queued before IP_PKTINFO was set has no local address. If it was sent to a
    group, the kernel refuses the reply, whose source is the group's address.
    """
    cdef const uint8_t *info = <const uint8_t *> header.msg_control + CMSG_LEN(0)
    cdef uint32_t local
    if batch.is_ipv6:
        return info[0] == 0xFF
    local = (<const uint32_t *> (info + 4))[0]
    return local != 0 and local != (<const uint32_t *> (info + 8))[0]


cdef inline void clear_interface(batch_t *batch, msghdr *header) noexcept nogil:
    """Clear the interface index in the packet information, which is reused for the reply.

    The reply keeps its source address but follows the route to the client, which may use another
    interface than the query did. A link-local address keeps its interface.
    """
    cdef uint8_t *info = <uint8_t *> header.msg_control + CMSG_LEN(0)
    if not batch.is_ipv6:
        (<uint32_t *> (info + INTERFACE_AT4))[0] = 0
        # The reply's source is the local address, which may be missing: see `is_to_group`.
        (<uint32_t *> (info + 4))[0] = (<uint32_t *> (info + 8))[0]
    elif info[0] != 0xFE or (info[1] & 0xC0) != 0x80:
        (<uint32_t *> (info + INTERFACE_AT6))[0] = 0


cdef inline uint32_t send_batch(int descriptor, mmsghdr *headers, uint32_t count) noexcept nogil:
    """Send the first `count` datagrams; return how many could not be sent.

    A reply that fails (port 0, no route, full buffer) is skipped, and the rest are still sent.
    """
    cdef uint32_t failed = 0
    cdef int sent
    while count:
        sent = sendmmsg(descriptor, headers, count, MSG_DONTWAIT)
        if sent <= 0:
            if errno == EINTR:
                continue
            failed += 1
            sent = 1
        headers += sent
        count -= sent
    return failed
