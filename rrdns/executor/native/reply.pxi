# Writes the reply for a table entry over the query, leaving the question in place. The size is
# checked before the first write, so that a miss leaves the packet unchanged.

cdef enum:
    FLAG_TC = 0x02
    NO_EDNS_LIMIT = 512
    # A reply must fit the minimum IPv6 MTU, because routers do not fragment (RFC 8200, section 5).
    IPV6_LIMIT = 1280 - 40 - 8
    TCP_LIMIT = 65535
    FIRST_TCP_SLOT = 2
    OPT_HEAD = 11
    COOKIE_OPTION = 4 + WHOLE_COOKIE
    KEEPALIVE_OPTION = 6
    EDE_OPTION = 6
    EDE_NOT_AUTHORITATIVE = 20


cdef int32_t execute(
    executor_t *state, uint8_t *buffer, uint32_t size, uint32_t capacity,
    const uint8_t *client, uint32_t client_octets, uint32_t slot,
) noexcept nogil:
    read_packet(state, &state.own, buffer, size)
    return execute_read(state, &state.own, buffer, capacity, client, client_octets, slot)


cdef int32_t execute_read(
    executor_t *state, const asked_t *asked, uint8_t *buffer, uint32_t capacity,
    const uint8_t *client, uint32_t client_octets, uint32_t slot,
) noexcept nogil:
    state.asked = asked
    if asked.code:
        return asked.code
    if rare(asked.rrclass != CLASS_IN) or not find_entry(
        state.edition.table, asked, &state.hit
    ):
        return MISS
    if rare(is_of_signing(asked.rrtype)) and state.edition.table.is_signed:
        # The table has only some DNSSEC records, so its NODATA entry would be wrong for them.
        if state.hit.entry.rrtype != asked.rrtype:
            return MISS
    return write_reply(state, &state.hit, buffer, capacity, client, client_octets, slot)


cdef inline int32_t write_reply(
    executor_t *state, const hit_t *hit, uint8_t *buffer, uint32_t capacity,
    const uint8_t *client, uint32_t client_octets, uint32_t slot,
) noexcept nogil:
    cdef const asked_t *asked = state.asked
    cdef const entry_t *entry = hit.entry
    cdef const table_t *table = state.edition.table
    cdef const body_t *body = entry.bodies
    cdef bint tells_why = entry == table.refused
    cdef uint32_t opt_size = size_of_opt(table, asked, slot, tells_why) if asked.has_opt else 0
    cdef uint32_t rest = asked.end + opt_size
    cdef uint32_t body_size = body.size
    cdef const uint8_t *presignature = NULL
    cdef bint is_truncated
    if rare(entry.presigned != NULL):
        presignature = find_presignature(
            &table.presignatures, entry.presigned, asked, hit.apex_at
        )
        if presignature == NULL:
            return MISS
        body_size = entry.presigned.size + entry.presigned.apexes * (
            asked.name_octets - hit.apex_at
        )
    if entry.rotor >= 0:
        body = &entry.bodies[state.edition.rotors[entry.rotor].position]
        body_size = body.size
    # Truncate only for the client's size limit. If just our buffer is too small, leave the query to
    # the responder.
    is_truncated = rest + body_size > limit_of(table, asked, client_octets, slot)
    if rare(rest + (0 if is_truncated else body_size) > capacity):
        return MISS
    if entry.rotor >= 0:
        step(&state.edition.rotors[entry.rotor])
    memcpy(buffer + 2, entry.heads[(buffer[2] & 1) + 2 * asked.has_opt], 10)
    if body.answers:
        store16(buffer + 6, body.answers)
    rest = asked.end
    if rare(is_truncated):
        count(&state.truncated, 1)
        buffer[2] |= FLAG_TC
        memset(buffer + 6, 0, 6)
        buffer[11] = asked.has_opt
    else:
        if rare(presignature != NULL):
            write_presigned(buffer + rest, entry.presigned, presignature, asked, hit.apex_at)
        else:
            memcpy(buffer + rest, body.octets, body_size)
            if entry.is_template:
                move_pointers(entry, asked, hit.apex_at, buffer + rest)
        rest += body_size
    if asked.has_opt:
        write_opt(buffer + rest, opt_size, table, state, client, client_octets, slot, tells_why)
    count(&state.counts[first_tally(state, asked.rrtype) + entry.rcode_tally + slot], 1)
    return rest + opt_size


cdef inline uint32_t first_tally(const executor_t *state, uint32_t rrtype) noexcept nogil:
    # Types without a metric label of their own share the counters of type 0.
    return state.first_tally[rrtype if rrtype < TYPE_PLACES else 0]


cdef inline uint32_t limit_of(
    const table_t *table, const asked_t *asked, uint32_t client_octets, uint32_t slot,
) noexcept nogil:
    """Return the maximum reply size for this client, like `rrdns.dns.query.limit_bytes`."""
    cdef uint32_t limit
    if slot >= FIRST_TCP_SLOT:
        return TCP_LIMIT
    if not asked.has_opt:
        return NO_EDNS_LIMIT
    limit = asked.udp_octets
    if limit < NO_EDNS_LIMIT:
        limit = NO_EDNS_LIMIT
    if limit > table.udp_payload:
        limit = table.udp_payload
    return IPV6_LIMIT if client_octets == 16 and limit > IPV6_LIMIT else limit


cdef inline void move_pointers(
    const entry_t *entry, const asked_t *asked, uint32_t apex_at, uint8_t *body,
) noexcept nogil:
    """Patch a template's compression pointers for the length of this QNAME and its apex."""
    cdef uint32_t index
    for index in range(entry.own_count):
        store16(body + entry.own[index].at, 0xC000 | (asked.end + entry.own[index].distance))
    for index in range(entry.apex_count):
        store16(
            body + entry.apex[index].at, 0xC000 | (HEADER + apex_at - entry.apex[index].distance)
        )


# --- Writing the reply's OPT record -----------------------------------------------------------

cdef inline uint32_t size_of_opt(
    const table_t *table, const asked_t *asked, uint32_t slot, bint tells_why,
) noexcept nogil:
    cdef uint32_t size = OPT_HEAD
    if asked.wants_nsid:
        size += table.nsid_size
    if asked.has_cookie and table.secret_count:
        size += COOKIE_OPTION
    if asked.wants_keepalive and slot >= FIRST_TCP_SLOT:
        size += KEEPALIVE_OPTION
    return size + EDE_OPTION if tells_why else size


cdef inline void write_opt(
    uint8_t *to, uint32_t size, const table_t *table, const executor_t *state,
    const uint8_t *client, uint32_t client_octets, uint32_t slot, bint tells_why,
) noexcept nogil:
    """Write the reply's OPT record: our UDP size, the query's DO bit, options in code order."""
    cdef const asked_t *asked = state.asked
    memset(to, 0, OPT_HEAD)
    to[2] = TYPE_OPT
    store16(to + 3, table.udp_payload)
    to[7] = asked.dnssec_ok << 7
    store16(to + 9, size - OPT_HEAD)
    to += OPT_HEAD
    if asked.wants_nsid and table.nsid_size:
        memcpy(to, table.nsid, table.nsid_size)
        to += table.nsid_size
    if asked.has_cookie and table.secret_count:
        store16(to, OPTION_COOKIE)
        store16(to + 2, WHOLE_COOKIE)
        write_cookie(to + 4, asked, table.secrets, state.cookie_time, client, client_octets)
        to += COOKIE_OPTION
    if asked.wants_keepalive and slot >= FIRST_TCP_SLOT:
        memcpy(to, table.keepalive, KEEPALIVE_OPTION)
        to += KEEPALIVE_OPTION
    if tells_why:
        store32(to, 15 << 16 | 2)
        store16(to + 4, EDE_NOT_AUTHORITATIVE)
