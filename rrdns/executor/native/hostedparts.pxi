# The sharded C index of a table's hosted zones. It points to their packed bytes without copying.

cdef class _HostedPart:
    """The C hash table for one shard of the hosted zones; it keeps their bytes alive."""

    cdef hosted_part_t raw
    cdef uint64_t depths[2]
    cdef dict zones
    cdef Arena arena

    def __cinit__(self, dict zones):
        cdef hosted_t *places
        cdef uint64_t place, hashed, mask = 1
        cdef bytes apex, octets
        while mask < 2 * <uint64_t> len(zones):
            mask = 2 * mask + 1
        self.zones = zones
        self.arena = Arena((mask + 1) * sizeof(hosted_t))
        places = <hosted_t *> self.arena.take((mask + 1) * sizeof(hosted_t))
        for apex, octets in zones.items():
            hashed = hash_of(apex, len(apex))
            place = hashed >> 32 & mask
            while places[place].apex != NULL:
                place = (place + 1) & mask
            places[place].hash = hashed
            places[place].apex = apex
            places[place].size = len(apex)
            places[place].zone = octets
            note_depth(self.depths, places[place].apex, len(apex))
        self.raw.places = places
        self.raw.mask = mask


cdef class _HostedZones:
    """The C index of all hosted zones; unchanged shards are shared with `previous`."""

    cdef hosted_zones_t raw
    cdef object shards
    cdef list parts
    cdef Arena arena

    def __cinit__(self, object shards, _HostedZones previous):
        cdef Py_ssize_t number
        cdef hosted_part_t *parts
        cdef _HostedPart made
        cdef tuple old = () if previous is None else previous.shards.parts
        self.shards = shards
        self.parts = []
        self.arena = Arena()
        parts = <hosted_part_t *> self.arena.take(len(shards.parts) * sizeof(hosted_part_t))
        for number, part in enumerate(shards.parts):
            if len(old) == len(shards.parts) and old[number] is part:
                made = previous.parts[number]
            else:
                made = _HostedPart(part)
            self.parts.append(made)
            parts[number] = made.raw
            self.raw.depths[0] |= made.depths[0]
            self.raw.depths[1] |= made.depths[1]
        self.raw.parts = parts
        self.raw.mask = shards.mask


cdef bint any_in(object packed, object holders) except *:
    """Return whether any of the DNSSEC key holders (zones or profiles) is a packed zone."""
    return bool(packed) and any(holder in packed for holder in holders)
