# The structures by which names of our zones and whole zones are found.

cdef struct named_t:
    uint64_t hash
    const uint8_t *octets    # NULL: an empty place
    const node_t *node
    uint32_t size

cdef struct part_t:
    # Some names of our zones, by open addressing with the upper half of their hashes.
    const named_t *places
    uint64_t mask

cdef struct names_t:
    # The names of our zones in the parts of `rrdns.model.shards`. Tables share those that are equal.
    const part_t *parts
    uint64_t mask
    uint64_t depths[2]

cdef struct whole_t:
    # A whole zone: its octets are those of `rrdns.model.packed_zones`.
    uint64_t hash
    const uint8_t *apex      # NULL: an empty place
    const uint8_t *zone
    uint32_t size            # of the apex

cdef struct whole_part_t:
    const whole_t *places
    uint64_t mask

cdef struct wholes_t:
    # The whole zones in the parts of `rrdns.model.shards`, as `names_t`.
    const whole_part_t *parts
    uint64_t mask
    uint64_t depths[2]
    uint8_t is_left          # the responder alone answers for them: one of them is signed
