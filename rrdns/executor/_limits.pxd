"""C structures for response rate limiting: the settings, and token buckets per client prefix."""

from libc.stdint cimport int64_t, uint8_t, uint32_t, uint64_t

cdef struct account_t:
    uint64_t tag
    int64_t balance
    uint32_t credited_at
    uint32_t limited

cdef struct range_t:
    uint8_t first[16]
    uint8_t last[16]

cdef struct networks_t:
    # Networks as sorted, non-overlapping address ranges; index 0 is IPv4, index 1 is IPv6.
    uint32_t count[2]
    const range_t *ranges[2]

cdef struct limits_t:
    # The rate limit settings and token buckets ("accounts"). Executors may share them without a
    # lock: a race between two threads only makes a balance wrong by one reply.
    int64_t per_second
    int64_t all_per_second      # limit on all replies to one client prefix; 0: no limit
    uint32_t slip
    const networks_t *exempt
    account_t *accounts
    # Buckets for `all_per_second`, kept apart so that queries for random names cannot evict them.
    account_t *totals
