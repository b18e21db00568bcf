"""C helpers for all extension modules: name hashing, aligned allocation, atomic counters.

The atomic functions are the compiler's own (GCC, Clang).
"""

from libc.stdint cimport uint8_t, uint64_t
from libc.string cimport memset

cdef extern from "Python.h":
    # The same value as Python's `hash()` of these bytes; its key is random in each process.
    uint64_t hash_of "(uint64_t) Py_HashBuffer"(const uint8_t *octets, size_t size) noexcept nogil

cdef extern from "<stdlib.h>" nogil:
    int posix_memalign(void **memory, size_t alignment, size_t size)

cdef extern from * nogil:
    uint64_t __atomic_load_n(const uint64_t *place, int order)
    void __atomic_store_n(uint64_t *place, uint64_t value, int order)
    uint64_t __atomic_exchange_n(uint64_t *place, uint64_t value, int order)
    enum:
        __ATOMIC_RELAXED
        __ATOMIC_ACQUIRE
        __ATOMIC_RELEASE
        __ATOMIC_SEQ_CST

cdef enum:
    CACHE_LINE = 64


cdef inline void count(uint64_t *counter, uint64_t more) noexcept nogil:
    """Add to a counter that only this thread writes.

    With a single writer, an atomic load and store suffice: no locked instruction is needed.
    """
    __atomic_store_n(
        counter, __atomic_load_n(counter, __ATOMIC_RELAXED) + more, __ATOMIC_RELAXED
    )


cdef inline uint64_t counted(const uint64_t *counter) noexcept nogil:
    """Atomically read a counter that another thread writes."""
    return __atomic_load_n(counter, __ATOMIC_RELAXED)


cdef inline void *new_lines(size_t size) noexcept nogil:
    """Allocate `size` zeroed bytes in whole, aligned cache lines; return NULL on failure.

    This prevents false sharing between threads that write constantly on different cores.
    """
    cdef void *block
    size = (size + CACHE_LINE - 1) & ~<size_t> (CACHE_LINE - 1)
    if posix_memalign(&block, CACHE_LINE, size):
        return NULL
    memset(block, 0, size)
    return block
