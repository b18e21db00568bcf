# The hash tables that index the names of our zones and the apexes of hosted zones.

cdef struct named_t:
    uint64_t hash
    const uint8_t *octets    # the name in wire format; NULL marks an empty hash slot
    const node_t *node
    uint32_t size

cdef struct part_t:
    # One shard of the names: an open-addressing table indexed by the upper half of the hash.
    const named_t *places
    uint64_t mask

cdef struct names_t:
    # The names of our zones, sharded as in `rrdns.model.shards`. Tables share unchanged shards.
    const part_t *parts
    uint64_t mask
    uint64_t depths[2]

cdef struct hosted_t:
    # A hosted zone, in the serialized format of `rrdns.model.packed_zones`.
    uint64_t hash
    const uint8_t *apex      # the apex in wire format; NULL marks an empty hash slot
    const uint8_t *zone
    uint32_t size            # length of the apex in bytes

cdef struct hosted_part_t:
    const hosted_t *places
    uint64_t mask

cdef struct hosted_zones_t:
    # The hosted zones by apex, sharded like `names_t`.
    const hosted_part_t *parts
    uint64_t mask
    uint64_t depths[2]
    # Some hosted zones are signed, so the responder answers for all of them.
    uint8_t is_left
