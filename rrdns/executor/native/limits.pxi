# Converts the rate limit settings and network lists to C structures.

cdef class NativeNetworks:
    def __cinit__(self, object networks):
        cdef Py_ssize_t family
        self.arena = Arena()
        for family, version in enumerate((4, 6)):
            found = sorted(collapse_addresses(
                network for network in networks if network.version == version
            ))
            self.raw.ranges[family] = self._ranges(found)
            self.raw.count[family] = len(found)

    cdef const range_t *_ranges(self, list networks) except NULL:
        cdef range_t *made = <range_t *> self.arena.take(len(networks) * sizeof(range_t))
        cdef Py_ssize_t index
        cdef bytes first, last
        for index, network in enumerate(networks):
            first, last = network.network_address.packed, network.broadcast_address.packed
            memcpy(made[index].first, <const uint8_t *> first, len(first))
            memcpy(made[index].last, <const uint8_t *> last, len(last))
        return made


cdef class NativeLimits:
    def __cinit__(
        self, int64_t per_second, uint32_t slip, object exempt=(), int64_t all_per_second=0,
    ):
        if per_second < 1 or max(per_second, all_per_second) > 1 << 30:
            raise ValueError("responses per second: from 1 to 2**30")
        self.arena = Arena()
        self.raw.per_second = per_second
        self.raw.slip = slip
        self.raw.all_per_second = all_per_second
        self.raw.accounts = <account_t *> self.arena.take(PLACES * sizeof(account_t))
        if all_per_second:
            self.raw.totals = <account_t *> self.arena.take(PLACES * sizeof(account_t))
        self.exempt = NativeNetworks(exempt)
        self.raw.exempt = &self.exempt.raw
