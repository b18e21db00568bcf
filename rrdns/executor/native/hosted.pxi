# Answers queries from hosted zones in the format of `rrdns.model.packed_zones`. The reply is byte
# for byte the responder's; any case not handled here is a miss.

cdef enum:
    TYPE_NS = 2
    TYPE_CNAME = 5
    TYPE_SOA = 6
    TYPE_PTR = 12
    TYPE_MX = 15
    # The flags of a packed zone, and the sizes of its fixed headers.
    HAS_WILDCARDS = 1
    HAS_CUTS = 2
    IS_LEFT = 4
    ZONE_HEAD = 16
    SET_HEAD = 12
    SOA_NUMBERS = 20
    MAX_ALIASES = 4     # longer CNAME chains and loops are left to the responder
    RECORD_HEAD = 12    # bytes before the RDATA: owner pointer, type, class, TTL and length

# The offset of the NXDOMAIN counters within the counters of one QTYPE.
cdef uint32_t nxdomain_tally = tally(0, RCODE_NXDOMAIN) - tally(0, RCODE_NOERROR)

cdef enum source_t:
    IS_MISSING
    IS_THERE
    IS_UNKNOWN          # the name is at or below a delegation or DNAME



cdef inline const hosted_t *find_hosted(
    const hosted_zones_t *hosted_zones, const uint8_t *name, uint32_t size, uint64_t hashed,
) noexcept nogil:
    """Return the hosted zone with this apex, NULL for none."""
    cdef const hosted_part_t *part = &hosted_zones.parts[hashed & hosted_zones.mask]
    cdef uint64_t place = hashed >> 32 & part.mask
    cdef const hosted_t *hosted
    while True:
        hosted = &part.places[place]
        if hosted.apex == NULL:
            return NULL
        if hosted.hash == hashed and hosted.size == size and memcmp(hosted.apex, name, size) == 0:
            return hosted
        place = (place + 1) & part.mask


cdef bint in_hosted(
    const table_t *table, const hosted_t *hosted, const asked_t *asked, hit_t *hit,
) noexcept nogil:
    """Build an answer from a packed hosted zone; return False if the responder must do it."""
    cdef writer_t writer
    cdef const uint8_t *source
    cdef const uint8_t *found_set
    cdef const uint8_t *name = asked.name
    cdef uint32_t size = asked.name_octets, records = 0, aliases = 0
    cdef uint8_t target[MAX_NAME + 1]
    cdef source_t state
    writer.octets = hit.octets
    writer.size = 0
    writer.start = asked.end
    writer.name_count = 0
    if asked.rrtype == TYPE_SOA and hosted.zone[0] & IS_LEFT:
        return False
    while True:
        state = find_source(hosted.zone, name, size - hosted.size, &source)
        if state == IS_UNKNOWN:
            return False
        if state == IS_THERE and not aliases and not is_named(source, name, size - hosted.size):
            hit.wildcard_at = size - hosted.size + 2 - source[0]
        found_set = find_set(source, asked.rrtype) if state == IS_THERE else NULL
        if found_set != NULL:
            records += load16(found_set + 6)
            if not write_set(&writer, asked, found_set, name, size, load32(found_set + 2)):
                return False
            return has_built(hit, asked, writer.size, records, 0, False)
        found_set = find_set(source, TYPE_CNAME) if state == IS_THERE else NULL
        if found_set == NULL:
            return write_absence(&writer, hosted, asked) and has_built(
                hit, asked, writer.size, records, 1, state == IS_MISSING
            )
        if aliases == MAX_ALIASES:
            return False
        if not write_set(&writer, asked, found_set, name, size, load32(found_set + 2)):
            return False
        aliases += 1
        records += 1
        size = load16(found_set + SET_HEAD)
        lower(target, found_set + SET_HEAD + 2, size)
        name = target
        if not leads_to(table, hosted, name, size, &state):
            return False
        if state == IS_MISSING:
            # The chain leaves our zones: the resolver follows it (RFC 1034, section 4.3.2).
            return has_built(hit, asked, writer.size, records, 0, False)


cdef bint leads_to(
    const table_t *table, const hosted_t *hosted, const uint8_t *name, uint32_t size, source_t *state,
) noexcept nogil:
    """Classify a CNAME target: in this zone (`IS_THERE`), or in none of ours (`IS_MISSING`).

    The result goes to `state`. Returns False if the target is in another of our zones.
    """
    cdef uint32_t at = 0
    cdef uint64_t hashed
    cdef const hosted_t *other
    while True:
        hashed = hash_of(name + at, size - at)
        other = find_hosted(&table.hosted_zones, name + at, size - at, hashed)
        if other != NULL:
            state[0] = IS_THERE
            return other == hosted
        if find_name(&table.names, name + at, size - at, hashed) != NULL:
            return False
        if find_domain(&table.domains, name + at, size - at, hashed) != NULL:
            return False
        if name[at] == 0:
            state[0] = IS_MISSING
            return True
        at += 1 + name[at]


# --- Reading names and RRsets from a packed zone ----------------------------------------------

cdef source_t find_source(
    const uint8_t *zone, const uint8_t *name, uint32_t size, const uint8_t **source,
) noexcept nogil:
    """Find the owner whose records answer a name: itself or a wildcard (RFC 4592, 3.3.1)."""
    cdef const uint8_t *each
    cdef uint32_t at = 0, encloser = size
    cdef uint8_t wildcard[MAX_NAME + 3]
    cdef bint is_found = False
    source[0] = NULL
    while True:
        each = find_owner(zone, name + at, size - at)
        if each != NULL:
            if each[1 + each[0]]:
                return IS_UNKNOWN
            if at == 0:
                source[0] = each
            if not is_found:
                encloser, is_found = at, True
            if not zone[0] & HAS_CUTS:
                break
        if at >= size:
            break
        at += 1 + name[at]
    if source[0] != NULL:
        return IS_THERE
    if zone[0] & IS_LEFT:
        return IS_UNKNOWN
    if not zone[0] & HAS_WILDCARDS:
        return IS_MISSING
    wildcard[0] = 1
    wildcard[1] = 42  # the wildcard label "*"
    memcpy(wildcard + 2, name + encloser, size - encloser)
    each = find_owner(zone, wildcard, size - encloser + 2)
    if each == NULL:
        return IS_MISSING
    source[0] = each
    return IS_UNKNOWN if each[1 + each[0]] else IS_THERE


cdef inline bint is_named(
    const uint8_t *owner, const uint8_t *prefix, uint32_t size,
) noexcept nogil:
    """Return whether a packed owner entry is exactly this name, rather than a wildcard."""
    return owner[0] == size and memcmp(owner + 1, prefix, size) == 0


cdef inline const uint8_t *find_owner(
    const uint8_t *zone, const uint8_t *prefix, uint32_t size,
) noexcept nogil:
    """Binary-search a packed zone for a relative name; return its entry, or NULL."""
    cdef uint32_t low = 0, high = load32(zone + 4), middle
    cdef const uint8_t *each
    cdef int order
    while low < high:
        middle = (low + high) >> 1
        each = zone + load32(zone + ZONE_HEAD + 4 * middle)
        order = memcmp(each + 1, prefix, min(<uint32_t> each[0], size))
        if order == 0:
            if each[0] == size:
                return each
            order = -1 if each[0] < size else 1
        if order < 0:
            low = middle + 1
        else:
            high = middle
    return NULL


cdef inline const uint8_t *find_set(const uint8_t *owner, uint32_t rrtype) noexcept nogil:
    """Return the RRset of this type in a packed owner entry, or NULL."""
    cdef const uint8_t *each = owner + owner[0] + 2
    cdef uint32_t count = load16(each)
    each += 2
    while count:
        if load16(each) == rrtype:
            return each
        each += SET_HEAD + load32(each + 8)
        count -= 1
    return NULL
