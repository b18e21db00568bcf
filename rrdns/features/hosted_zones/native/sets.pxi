# Groups parsed records into RRsets by name, and overlays the RRsets of the profile.

cdef bint gather(
    const uint8_t **apex, uint32_t *apex_size, bint skips_others,
) noexcept nogil:
    """Group `records` into `names` and `sets`; false if the zone needs an error or a warning."""
    global name_count, set_count
    cdef int number, soa = -1, name
    cdef uint32_t at, left
    cdef record_t *record
    for number in range(record_count):
        if records[number].rrtype == TYPE_SOA:
            if soa >= 0:
                return False
            soa = number
    if soa < 0:
        return False
    apex[0], apex_size[0] = records[soa].owner, records[soa].owner_size
    name_count = set_count = 0
    # The first name is the apex, and the first set its SOA.
    add_record(number_of(NULL, 0), soa)
    for number in range(record_count):
        record = &records[number]
        at = 0
        while record.owner_size - at > apex_size[0]:
            at += 1 + record.owner[at]
        if record.owner_size - at != apex_size[0] or memcmp(
            record.owner + at, apex[0], apex_size[0]
        ):
            if skips_others:
                continue
            return False
        if (
            is_twice_below(record.owner, record.owner_size, apex[0], apex_size[0])
            or is_twice_below(record.rdata, record.size, apex[0], apex_size[0])
        ):
            return False
        if number == soa:
            continue
        name = number_of(record.owner, at)
        if name < 0 or not add_record(name, number):
            return False
    if find_set(0, TYPE_NS) < 0:
        return False
    for name in range(name_count):
        number = find_set(name, TYPE_CNAME)
        if number >= 0 and (name == 0 or names[name].sets > 1 or sets[number].count > 1):
            return False
        names[name].is_cut = name > 0 and find_set(name, TYPE_NS) >= 0
    return True


cdef inline bint is_twice_below(
    const uint8_t *octets, uint32_t size, const uint8_t *apex, uint32_t apex_size,
) noexcept nogil:
    """Return whether a name ends in the apex twice, which suggests a missing trailing dot."""
    cdef uint32_t twice = 2 * apex_size - 1
    if size < twice:
        return False
    octets += size - twice
    return (
        not memcmp(octets, apex, apex_size - 1)
        and not memcmp(octets + apex_size - 1, apex, apex_size)
    )


cdef int find_name(const uint8_t *octets, uint32_t size) noexcept nogil:
    """Return the index of a name in `names`, or -1."""
    cdef int number
    # Search backwards: the records of one name are usually adjacent in a file.
    for number in range(name_count - 1, -1, -1):
        if names[number].size == size and not memcmp(names[number].octets, octets, size):
            return number
    return -1


cdef int number_of(const uint8_t *octets, uint32_t size) noexcept nogil:
    """Return the index of a name in `names`, adding it if it is new; -1 if the array is full."""
    global name_count
    cdef int number = find_name(octets, size)
    cdef name_t *name
    if number >= 0:
        return number
    if name_count == MAX_NAMES:
        return -1
    name = &names[name_count]
    name.octets, name.size = octets if size else buffer, size
    name.first = name.last = -1
    name.sets = 0
    name.is_cut = False
    name_count += 1
    return name_count - 1


cdef int find_set(int name, uint32_t rrtype) noexcept nogil:
    """Return the index in `sets` of a name's RRset of this type, or -1."""
    cdef int number = names[name].first
    while number >= 0 and sets[number].rrtype != rrtype:
        number = sets[number].next
    return number


cdef set_t *add_set(int name, uint32_t rrtype) noexcept nogil:
    """Add an empty RRset to a name. `sets` has a slot for each record and each name."""
    global set_count
    cdef set_t *rrset = &sets[set_count]
    rrset.next = rrset.first = rrset.last = -1
    rrset.rrtype = rrtype
    rrset.ttl = rrset.count = rrset.packed_size = 0
    rrset.packed = NULL
    if names[name].last >= 0:
        sets[names[name].last].next = set_count
    else:
        names[name].first = set_count
    names[name].last = set_count
    names[name].sets += 1
    set_count += 1
    return rrset


cdef bint add_record(int name, int number) noexcept nogil:
    """Add a record to its RRset; false if it is a duplicate or has a different TTL."""
    cdef record_t *record = &records[number]
    cdef int place = find_set(name, record.rrtype), each
    cdef set_t *rrset
    record.next = -1
    if place < 0:
        rrset = add_set(name, record.rrtype)
        rrset.ttl = record.ttl
        rrset.first = number
    else:
        rrset = &sets[place]
        if rrset.ttl != record.ttl:
            return False
        each = rrset.first
        while each >= 0:
            if is_alike(&records[each], record):
                return False
            each = records[each].next
        records[rrset.last].next = number
    rrset.last = number
    rrset.count += 1
    return True


cdef bint is_alike(const record_t *one, const record_t *other) noexcept nogil:
    """Return whether two records may be duplicates, comparing their RDATA ignoring case."""
    cdef uint32_t at
    if one.size != other.size:
        return False
    if one.rrtype == TYPE_A or one.rrtype == TYPE_AAAA:
        return memcmp(one.rdata, other.rdata, one.size) == 0
    for at in range(one.size):
        if (one.rdata[at] ^ other.rdata[at]) & 0xDF:
            return False
    return True


# --- Overlaying the profile's records on a zone ---

cdef bint cover(buffer_t *rest, tuple over, bytes mname, bint *is_replaced):
    """Overlay the profile's RRsets, saving the replaced originals in the trailer `rest`.

    Returns false if an RRset conflicts with the zone. Sets `is_replaced` if any original had
    different records. `mname` replaces the MNAME.
    """
    cdef bytes owner, packed
    cdef uint32_t rrtype
    cdef int name, at
    if len(over) > MAX_NAMES:
        return False
    for owner, rrtype, packed in over:
        if owner is None:
            # Without an owner, the RRset replaces every RRset of its type below the apex.
            sort_names()
            for at in range(1, name_count):
                name = order[at]
                if find_set(name, rrtype) >= 0:
                    if is_hidden(names[name].octets, names[name].size):
                        return False
                    cover_set(rest, name, rrtype, packed, is_replaced)
        elif has_place(owner, rrtype):
            name = number_of(<const uint8_t *> PyBytes_AS_STRING(owner), PyBytes_GET_SIZE(owner))
            if name < 0:
                return False
            cover_set(rest, name, rrtype, packed, is_replaced)
        else:
            return False
    if mname is not None:
        cover_soa(rest, mname)
    return True


cdef void cover_set(
    buffer_t *rest, int name, uint32_t rrtype, bytes packed, bint *is_replaced,
) noexcept:
    """Set a profile's RRset at a name, saving any original in the trailer `rest`."""
    cdef int number = find_set(name, rrtype)
    cdef set_t *rrset
    cdef uint32_t start
    if number < 0:
        rrset = add_set(name, rrtype)
    else:
        rrset = &sets[number]
        put8(rest, names[name].size)
        put(rest, names[name].octets, names[name].size)
        start = rest.size
        write_set(rest, rrset)
        if not rest.is_full and is_same(
            rest.octets + start, rest.size - start,
            <const uint8_t *> PyBytes_AS_STRING(packed), PyBytes_GET_SIZE(packed),
        ):
            rest.size = start
            write_same(rest, rrset)
        else:
            is_replaced[0] = True
    rrset.packed = <const uint8_t *> PyBytes_AS_STRING(packed)
    rrset.packed_size = PyBytes_GET_SIZE(packed)


cdef void cover_soa(buffer_t *rest, bytes mname) noexcept:
    """Save the SOA's original MNAME in the trailer, as an empty RRset if it equals `mname`."""
    cdef const uint8_t *own = records[sets[0].first].rdata
    cdef uint32_t size = name_octets(own)
    put8(rest, 0)
    if size == <uint32_t> PyBytes_GET_SIZE(mname) and not memcmp(
        own, PyBytes_AS_STRING(mname), size
    ):
        write_same(rest, &sets[0])
    else:
        put16(rest, TYPE_SOA)
        put32(rest, sets[0].ttl)
        put16(rest, 1)
        put32(rest, 2 + size)
        put16(rest, size)
        put(rest, own, size)


cdef inline bint is_same(
    const uint8_t *one, uint32_t one_size, const uint8_t *other, uint32_t other_size,
) noexcept nogil:
    """Return whether two packed RRsets have the same records, ignoring their TTLs."""
    return one_size == other_size and not memcmp(one + 6, other + 6, one_size - 6)


cdef void write_same(buffer_t *rest, const set_t *rrset) noexcept nogil:
    """Save only the type and TTL of an original RRset whose records equal the profile's."""
    put16(rest, rrset.rrtype)
    put32(rest, rrset.ttl)
    put16(rest, 0)
    put32(rest, 0)


cdef bint has_place(bytes owner, uint32_t rrtype):
    """Return whether an RRset can be added: no CNAME conflict, delegation or DNAME prevents it."""
    cdef const uint8_t *octets = <const uint8_t *> PyBytes_AS_STRING(owner)
    cdef int name = find_name(octets, PyBytes_GET_SIZE(owner))
    if is_hidden(octets, PyBytes_GET_SIZE(owner)):
        return False
    if name < 0 or not names[name].sets or find_set(name, rrtype) >= 0:
        return True
    return rrtype != TYPE_CNAME and find_set(name, TYPE_CNAME) < 0


cdef bint is_hidden(const uint8_t *octets, uint32_t size) noexcept nogil:
    """Return whether a name is delegated, or below a delegation or a DNAME."""
    cdef int name = find_name(octets, size)
    cdef uint32_t at = 0
    if size and name >= 0 and find_set(name, TYPE_NS) >= 0:
        return True
    while at < size:
        at += 1 + octets[at]
        name = find_name(octets + at, size - at)
        if name >= 0 and names[name].is_cut:
            return True
    return False
