# An arena allocator, for many small objects that are freed together.

from libc.stdlib cimport calloc, free, malloc, realloc
from libc.string cimport memcmp, memcpy, memmove, memset

cdef enum:
    BLOCK = 1 << 14
    ALIGNMENT = 16


cdef void *own_lines(size_t size) except NULL:
    """Allocate `size` zeroed bytes in whole cache lines, to avoid false sharing."""
    cdef void *block = new_lines(size)
    if block == NULL:
        raise MemoryError
    return block


cdef class Arena:
    """An allocator of zeroed memory that is all freed together with this object.

    `first` is the expected total in bytes; further memory is allocated in blocks.
    """

    def __cinit__(self, size_t first=0):
        if first:
            self._free = <uint8_t *> self._add(first)
            self._left = first

    cdef void *take(self, size_t size) except NULL:
        """Allocate `size` bytes, aligned for any type."""
        cdef void *taken
        size = rounded(size)
        if size > self._left:
            # A large request gets its own block, so that the current one can still be filled.
            if size > BLOCK // 4:
                return self._add(size)
            self._free = <uint8_t *> self._add(BLOCK)
            self._left = BLOCK
        taken = self._free
        self._free += size
        self._left -= size
        return taken

    cdef void *_add(self, size_t size) except NULL:
        cdef void **blocks = <void **> realloc(self._blocks, (self._count + 1) * sizeof(void *))
        cdef size_t place
        if blocks == NULL:
            raise MemoryError
        self._blocks = blocks
        # calloc, not `own_lines`: without a memset, unused pages of a large block cost nothing.
        blocks[self._count] = calloc(1, size + CACHE_LINE)
        place = <size_t> blocks[self._count]
        if place == 0:
            raise MemoryError
        self._count += 1
        return <void *> ((place + CACHE_LINE) & ~<size_t> (CACHE_LINE - 1))

    def __dealloc__(self):
        cdef size_t index
        for index in range(self._count):
            free(self._blocks[index])
        free(self._blocks)


cdef inline size_t rounded(size_t size) noexcept:
    """Round an allocation size up to the arena's alignment."""
    return (max(size, <size_t> 1) + ALIGNMENT - 1) & ~<size_t> (ALIGNMENT - 1)


cdef uint8_t *copied(Arena arena, bytes octets) except NULL:
    """Copy bytes into the arena, and return the copy."""
    cdef uint8_t *place = <uint8_t *> arena.take(len(octets))
    memcpy(place, <const uint8_t *> octets, len(octets))
    return place
