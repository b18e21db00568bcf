# Encodes the records of a hosted zone's answer exactly as `rrdns.dns.message` does. The input is in
# the format of `rrdns.model.packed_zones`.

cdef struct writer_t:
    # An output buffer for records, with the offsets of names that compression may point to.
    uint8_t *octets
    uint32_t size
    uint32_t start      # where the records begin in the message
    uint32_t name_count
    uint16_t name_offsets[MAX_NAMES]


cdef bint has_built(
    hit_t *hit, const asked_t *asked, uint32_t size, uint32_t answers, uint32_t authorities,
    bint is_missing,
) noexcept nogil:
    """Wrap the records written to `hit.octets` in an entry, and make it the lookup's result."""
    cdef uint32_t index
    cdef uint8_t *head
    memset(&hit.own_entry, 0, sizeof(entry_t))
    for index in range(4):
        head = hit.own_entry.heads[index]
        head[0] = 0x84 | (index & 1)    # set the QR and AA flags, and copy RD
        head[1] = RCODE_NXDOMAIN if is_missing else 0
        head[3] = 1
        store16(head + 4, answers)
        store16(head + 6, authorities)
        head[9] = index >> 1
    hit.body.octets = hit.octets
    hit.body.size = size
    hit.body.answers = 0
    hit.own_entry.rrtype = asked.rrtype
    hit.own_entry.rcode_tally = nxdomain_tally if is_missing else 0
    hit.own_entry.rotor = -1
    hit.own_entry.bodies = &hit.body
    hit.own_entry.body_count = 1
    hit.entry = &hit.own_entry
    return True


cdef bint write_absence(
    writer_t *writer, const hosted_t *hosted, const asked_t *asked,
) noexcept nogil:
    """Write the SOA, with the TTL of a negative answer (RFC 2308, section 5)."""
    # In a packed zone the apex is the first name, and the SOA is its first RRset.
    cdef const uint8_t *zone = hosted.zone
    cdef const uint8_t *soa = zone + load32(zone + ZONE_HEAD) + 4
    cdef uint32_t ttl = load32(soa + 2)
    cdef uint32_t minimum = load32(soa + SET_HEAD + 2 + load16(soa + SET_HEAD) - 4)
    if zone[0] & IS_LEFT:
        return False
    return write_set(writer, asked, soa, hosted.apex, hosted.size, min(ttl, minimum))


cdef bint write_set(
    writer_t *writer, const asked_t *asked, const uint8_t *rrset, const uint8_t *owner,
    uint32_t size, uint32_t ttl,
) noexcept nogil:
    """Write an RRset as `rrdns.dns.message` does; return False if it does not fit."""
    cdef uint32_t count = load16(rrset + 6), octets, length_at, pointer
    cdef uint32_t rrtype = load16(rrset)
    cdef const uint8_t *rdata = rrset + SET_HEAD
    cdef uint8_t *to
    pointer = pointer_to(writer, asked, owner, size)
    if pointer == 0 or load32(rrset + 8) + RECORD_HEAD * count + writer.size > BUILT_OCTETS:
        return False
    while count:
        octets = load16(rdata)
        rdata += 2
        to = writer.octets + writer.size
        store16(to, 0xC000 | pointer)
        store16(to + 2, rrtype)
        store16(to + 4, CLASS_IN)
        store32(to + 6, ttl)
        writer.size += RECORD_HEAD
        length_at = writer.size
        if not write_rdata(writer, rrtype, rdata, octets):
            return False
        store16(to + 10, writer.size - length_at)
        rdata += octets
        count -= 1
    return True


cdef inline bint write_rdata(
    writer_t *writer, uint32_t rrtype, const uint8_t *rdata, uint32_t octets,
) noexcept nogil:
    """Write RDATA; only the types of RFC 1035 are compressed (RFC 3597, section 4)."""
    cdef uint32_t before = 0, behind = 0, first
    if rrtype == TYPE_MX:
        before = 2
    elif rrtype == TYPE_SOA:
        behind = SOA_NUMBERS
    elif rrtype != TYPE_NS and rrtype != TYPE_CNAME and rrtype != TYPE_PTR:
        before = octets
    memcpy(writer.octets + writer.size, rdata, before)
    writer.size += before
    if before == octets:
        return True
    if not write_name(writer, rdata + before):
        return False
    if behind:
        first = 0
        while rdata[first]:
            first += 1 + rdata[first]
        if not write_name(writer, rdata + first + 1):
            return False
        memcpy(writer.octets + writer.size, rdata + octets - behind, behind)
        writer.size += behind
    return True


cdef bint write_name(writer_t *writer, const uint8_t *name) noexcept nogil:
    """Write a name in RDATA, compressed against the names in earlier RDATA."""
    # Do not point into this name's own labels: it is not terminated yet.
    cdef uint32_t index, before = writer.name_count
    while name[0]:
        for index in range(before):
            if is_at(writer, writer.name_offsets[index], name):
                store16(
                    writer.octets + writer.size,
                    0xC000 | (writer.start + writer.name_offsets[index]),
                )
                writer.size += 2
                return True
        if writer.name_count == MAX_NAMES:
            return False
        writer.name_offsets[writer.name_count] = writer.size
        writer.name_count += 1
        memcpy(writer.octets + writer.size, name, 1 + name[0])
        writer.size += 1 + name[0]
        name += 1 + name[0]
    writer.octets[writer.size] = 0
    writer.size += 1
    return True


cdef uint32_t pointer_to(
    writer_t *writer, const asked_t *asked, const uint8_t *name, uint32_t size,
) noexcept nogil:
    """Return the message offset of a lowercase owner name for compression, or 0 if absent."""
    cdef uint32_t index, at
    for index in range(asked.label_count):
        at = asked.labels[index]
        if asked.name_octets - at == size and memcmp(asked.name + at, name, size) == 0:
            return HEADER + at
    for index in range(writer.name_count):
        if is_at(writer, writer.name_offsets[index], name):
            return writer.start + writer.name_offsets[index]
    return 0


cdef inline bint is_at(const writer_t *writer, uint32_t at, const uint8_t *name) noexcept nogil:
    """Return whether `name` is written at offset `at`, ignoring case and following pointers."""
    cdef const uint8_t *written = writer.octets + at
    cdef uint32_t index
    while True:
        if written[0] >= 0xC0:
            written = writer.octets + (load16(written) & 0x3FFF) - writer.start
        if written[0] != name[0]:
            return False
        if name[0] == 0:
            return True
        for index in range(1, 1 + name[0]):
            if lowered(written[index]) != lowered(name[index]):
                return False
        written += 1 + name[0]
        name += 1 + name[0]


cdef inline uint8_t lowered(uint8_t octet) noexcept nogil:
    return octet + 32 if 65 <= octet <= 90 else octet
