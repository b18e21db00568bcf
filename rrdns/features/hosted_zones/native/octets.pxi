# Serializes names and RRsets into the format of `rrdns.model.packed_zones`.

cdef bint write_zone(buffer_t *output, const buffer_t *rest, bytes mname):
    """Write the packed zone, with the trailer `rest` after its names; false if it does not fit."""
    cdef int number, at, cuts = names[0].is_cut
    cdef uint32_t places, flags = IS_SERIAL_GIVEN
    cdef name_t *name
    # Add the empty non-terminals. The list grows during the loop, so all ancestors are covered.
    number = 1
    while number < name_count:
        name = &names[number]
        if number_of(name.octets + 1 + name.octets[0], name.size - 1 - name.octets[0]) < 0:
            return False
        cuts += name.is_cut
        if name.octets[0] == 1 and name.octets[1] == c"*":
            flags |= HAS_WILDCARDS
        number += 1
    sort_names()
    if cuts:
        flags |= HAS_CUTS
    put32(output, flags << 24)
    put32(output, name_count)
    put32(output, cuts)
    output.size = HEAD_OCTETS + 4 * (name_count + cuts)
    if output.size > output.capacity // 2:
        return False
    places, cuts = HEAD_OCTETS, 0
    for at in range(name_count):
        name = &names[order[at]]
        store32(output.octets + places + 4 * at, output.size)
        if name.is_cut:
            store32(output.octets + places + 4 * (name_count + cuts), output.size)
            cuts += 1
        put8(output, name.size)
        put(output, name.octets, name.size)
        put8(output, name.is_cut)
        put16(output, name.sets)
        number = name.first
        while number >= 0:
            if number == 0 and mname is not None:
                write_soa(output, mname)
            else:
                write_set(output, &sets[number])
            number = sets[number].next
    store32(output.octets + HEAD_OCTETS - 4, output.size)
    put(output, rest.octets, rest.size)
    return not output.is_full and not rest.is_full


cdef void sort_names() noexcept nogil:
    """Fill `order` with the indexes of the names, sorted bytewise."""
    cdef int number, place
    for number in range(name_count):
        place = number
        while place and is_before(&names[number], &names[order[place - 1]]):
            order[place] = order[place - 1]
            place -= 1
        order[place] = number


cdef inline bint is_before(const name_t *one, const name_t *other) noexcept nogil:
    cdef int difference = memcmp(one.octets, other.octets, min(one.size, other.size))
    return difference < 0 or (difference == 0 and one.size < other.size)


cdef void write_set(buffer_t *output, const set_t *rrset) noexcept nogil:
    cdef int number = rrset.first
    cdef uint32_t octets = 0
    if rrset.packed != NULL:
        put(output, rrset.packed, rrset.packed_size)
        return
    while number >= 0:
        octets += 2 + records[number].size
        number = records[number].next
    put16(output, rrset.rrtype)
    put32(output, rrset.ttl)
    put16(output, rrset.count)
    put32(output, octets)
    number = rrset.first
    while number >= 0:
        put16(output, records[number].size)
        put(output, records[number].rdata, records[number].size)
        number = records[number].next


cdef void write_soa(buffer_t *output, bytes mname) noexcept:
    """Write the SOA RRset with its MNAME replaced by `mname`."""
    cdef const record_t *soa = &records[sets[0].first]
    cdef uint32_t own = name_octets(soa.rdata)
    cdef uint32_t size = soa.size - own + <uint32_t> PyBytes_GET_SIZE(mname)
    put16(output, TYPE_SOA)
    put32(output, soa.ttl)
    put16(output, 1)
    put32(output, 2 + size)
    put16(output, size)
    put(output, <const uint8_t *> PyBytes_AS_STRING(mname), PyBytes_GET_SIZE(mname))
    put(output, soa.rdata + own, soa.size - own)


cdef inline uint32_t name_octets(const uint8_t *name) noexcept nogil:
    cdef uint32_t size = 0
    while name[size]:
        size += 1 + name[size]
    return size + 1


cdef inline buffer_t buffer_in(uint8_t *octets) noexcept nogil:
    """Return an empty output buffer over `octets`, which must hold `OUTPUT_OCTETS` bytes."""
    cdef buffer_t output
    output.octets, output.size, output.capacity, output.is_full = octets, 0, OUTPUT_OCTETS, False
    return output


cdef inline void put(buffer_t *output, const uint8_t *octets, Py_ssize_t size) noexcept nogil:
    """Append bytes to an output buffer, or set `is_full` if they do not fit."""
    if output.is_full or size > output.capacity - output.size:
        output.is_full = True
    elif size:
        memcpy(output.octets + output.size, octets, size)
        output.size += <uint32_t> size


cdef inline void put8(buffer_t *output, uint32_t value) noexcept nogil:
    cdef uint8_t octet = <uint8_t> value
    put(output, &octet, 1)


cdef inline void put16(buffer_t *output, uint32_t value) noexcept nogil:
    cdef uint8_t octets[2]
    octets[0], octets[1] = <uint8_t> (value >> 8), <uint8_t> value
    put(output, octets, 2)


cdef inline void put32(buffer_t *output, uint32_t value) noexcept nogil:
    cdef uint8_t octets[4]
    store32(octets, value)
    put(output, octets, 4)


cdef inline void store32(uint8_t *place, uint32_t value) noexcept nogil:
    place[0] = <uint8_t> (value >> 24)
    place[1] = <uint8_t> (value >> 16)
    place[2] = <uint8_t> (value >> 8)
    place[3] = <uint8_t> value


cdef inline uint32_t load32(const uint8_t *place) noexcept nogil:
    return <uint32_t> place[0] << 24 | place[1] << 16 | place[2] << 8 | place[3]
