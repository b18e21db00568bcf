# Replaces a profile's old records in a packed zone with its new ones, and updates serials. See
# `rrdns.features.whole_zones.packed_overlay`.

def recovered(dict zones, object changes, object told):
    cdef dict made = zones.copy()
    cdef list left = []
    cdef Py_ssize_t at = 0
    cdef PyObject *key
    cdef PyObject *value
    cdef bytes profile = None, data, found
    cdef object old = None, new = None
    cdef bint has_doubts = False
    while PyDict_Next(zones, &at, &key, &value):
        data = <bytes> value
        if profile is None or not is_under(data, profile):
            profile = profile_of(data)
            change = changes.get(profile)
            if change is None:
                new = None
            else:
                old, new, has_doubts = change.old, change.new, change.has_doubts
        if new is None:
            continue
        found = None if has_doubts and <object> key in told else recover(data, old, new)
        if found is None:
            left.append(<object> key)
        else:
            made[<object> key] = found
    return made, left


cdef inline bint is_under(bytes data, bytes profile) noexcept:
    """Return whether a packed zone belongs to a profile, given as its length-prefixed name."""
    cdef const uint8_t *zone = <const uint8_t *> PyBytes_AS_STRING(data)
    cdef const uint8_t *other = <const uint8_t *> PyBytes_AS_STRING(profile)
    zone += load32(zone + 12)
    return not memcmp(zone, other, 2) and not memcmp(zone, other, PyBytes_GET_SIZE(profile))


cdef bytes profile_of(bytes data):
    cdef const uint8_t *zone = <const uint8_t *> PyBytes_AS_STRING(data)
    cdef uint32_t at = load32(zone + 12)
    return data[at : at + 2 + (zone[at] << 8 | zone[at + 1])]


cdef bytes recover(bytes data, object old, object new):
    """Return a packed zone with the overlay `old` replaced by `new`; None if it must be parsed."""
    cdef const uint8_t *zone = <const uint8_t *> PyBytes_AS_STRING(data)
    cdef uint32_t size = <uint32_t> PyBytes_GET_SIZE(data), at = load32(zone + 12), file
    cdef made_t rest = made_in(rest_octets), made = made_in(made_octets)
    cdef bint is_replaced = False
    cdef list left = []
    global buffer_size
    buffer_size = 0
    if zone[0] & ~(HAS_WILDCARDS | HAS_CUTS | IS_SERIAL_GIVEN) or size > MADE_OCTETS:
        return None
    # Copy the start of the trailer: the profile name and the file name.
    file = at + 2 + (zone[at] << 8 | zone[at + 1])
    file += 2 + (zone[file] << 8 | zone[file + 1])
    put(&rest, zone + at, file - at)
    if not (
        take_names(zone)
        and uncover(zone + file, zone + size, old.sets, old.mname, left)
        and cover(&rest, new.sets, new.mname, left, &is_replaced)
        and not left
        and write_zone(&made, &rest, new.mname, zone[0] & IS_SERIAL_GIVEN)
    ):
        return None
    return PyBytes_FromStringAndSize(<const char *> made.octets, made.size)


cdef bint take_names(const uint8_t *zone) noexcept nogil:
    """Load a packed zone into `names` and `sets`; false if it has too many of either."""
    global name_count, set_count
    cdef uint32_t number, at, count, rrtype
    cdef name_t *name
    cdef set_t *found
    name_count = set_count = 0
    if load32(zone + 4) > MAX_NAMES:
        return False
    for number in range(load32(zone + 4)):
        at = load32(zone + HEAD_OCTETS + 4 * number)
        name = &names[number]
        name.octets, name.size = zone + at + 1, zone[at]
        name.first = name.last = -1
        name.sets = 0
        name_count += 1
        at += 1 + zone[at]
        name.is_cut = zone[at]
        count = zone[at + 1] << 8 | zone[at + 2]
        at += 3
        if set_count + count > MAX_RECORDS:
            return False
        while count:
            rrtype = zone[at] << 8 | zone[at + 1]
            found = add_set(number, rrtype)
            found.ttl = load32(zone + at + 2)
            found.packed, found.packed_size = zone + at, SET_HEAD + load32(zone + at + 8)
            at += found.packed_size
            count -= 1
    return True


cdef bint uncover(const uint8_t *at, const uint8_t *end, tuple over, bytes mname, list left):
    """Remove a profile's RRsets and restore the original ones, stored from `at` to `end`.

    `left` receives the (owner, type) pairs at which the profile's RRset was never applied. Returns
    false if the original records cannot be determined.
    """
    cdef bytes owner, packed
    cdef uint32_t rrtype
    cdef int name, number
    cdef const uint8_t *octets
    for owner, rrtype, packed in over:
        if owner is None:
            for name in range(1, name_count):
                number = find_set(name, rrtype)
                if number >= 0 and (
                    is_hidden(names[name].octets, names[name].size)
                    or not uncover_set(at, end, name, number, packed)
                ):
                    return False
            continue
        octets = <const uint8_t *> PyBytes_AS_STRING(owner)
        name = find_name(octets, PyBytes_GET_SIZE(owner))
        number = find_set(name, rrtype) if name >= 0 else -1
        if number < 0 or is_hidden(octets, PyBytes_GET_SIZE(owner)):
            left.append((owner, rrtype))
        elif not uncover_set(at, end, name, number, packed):
            return False
    return take_soa(at, end, mname)


cdef bint uncover_set(
    const uint8_t *at, const uint8_t *end, int name, int number, bytes packed,
):
    """Replace one RRset of the profile with the zone's original, or drop it if there was none."""
    global buffer_size
    cdef set_t *found = &sets[number]
    cdef uint32_t size = <uint32_t> PyBytes_GET_SIZE(packed)
    if found.packed_size != size or memcmp(found.packed, PyBytes_AS_STRING(packed), size):
        return False
    at = find_covered(at, end, &names[name], found.rrtype)
    if at == NULL:
        drop_set(name, number)
        return True
    found.ttl = load32(at + 2)
    if load32(at + 8):
        found.packed, found.packed_size = at, SET_HEAD + load32(at + 8)
        return True
    # An empty original means the same records as the profile's: restore only the TTL.
    if BUFFER_OCTETS - buffer_size < size:
        return False
    memcpy(buffer + buffer_size, found.packed, size)
    store32(buffer + buffer_size + 2, found.ttl)
    found.packed = buffer + buffer_size
    buffer_size += size
    return True


cdef const uint8_t *find_covered(
    const uint8_t *at, const uint8_t *end, const name_t *name, uint32_t rrtype,
) noexcept nogil:
    """Return the original RRset that the profile replaced at a name and type, or NULL."""
    cdef const uint8_t *owner
    while at < end:
        owner = at
        at += 1 + owner[0]
        if (
            owner[0] == name.size and not memcmp(owner + 1, name.octets, name.size)
            and <uint32_t> (at[0] << 8 | at[1]) == rrtype
        ):
            return at
        at += SET_HEAD + load32(at + 8)
    return NULL


cdef void drop_set(int name, int number) noexcept nogil:
    """Remove an RRset from its name, and also the name and its ancestors if they are empty."""
    global name_count
    cdef const uint8_t *octets = names[name].octets
    cdef uint32_t size = names[name].size, at = 0
    cdef int *place = &names[name].first
    cdef int last = -1
    while place[0] >= 0:
        if place[0] == number:
            place[0] = sets[number].next
        else:
            last = place[0]
            place = &sets[last].next
    names[name].last = last
    names[name].sets -= 1
    if names[name].sets:
        return
    # `write_zone` adds back any of these that are still needed as empty non-terminals.
    while at < size:
        name = find_name(octets + at, size - at)
        if name > 0 and not names[name].sets:
            name_count -= 1
            names[name] = names[name_count]
        at += 1 + octets[at]


cdef bint take_soa(const uint8_t *at, const uint8_t *end, bytes mname):
    """Unpack the SOA into `records[0]`; if it was given `mname`, restore its original MNAME."""
    global buffer_size
    cdef record_t *soa = &records[0]
    cdef set_t *found = &sets[0]
    cdef uint32_t own, size
    soa.rdata, soa.size = found.packed + SET_HEAD + 2, found.packed_size - SET_HEAD - 2
    soa.ttl, soa.next = found.ttl, -1
    found.packed, found.first, found.last, found.count = NULL, 0, 0, 1
    if mname is None:
        return True
    at = find_covered(at, end, &names[0], TYPE_SOA)
    if at == NULL:
        # An older release packed this zone without saving the original MNAME.
        return False
    if not load32(at + 8):
        return True
    at += SET_HEAD + 2
    own = name_octets(soa.rdata)
    size = name_octets(at)
    if BUFFER_OCTETS - buffer_size < size + soa.size - own:
        return False
    memcpy(buffer + buffer_size, at, size)
    memcpy(buffer + buffer_size + size, soa.rdata + own, soa.size - own)
    soa.rdata, soa.size = buffer + buffer_size, size + soa.size - own
    buffer_size += soa.size
    return True


# --- Serial numbers of changed zones ---

def renewed(dict new, dict old, object following):
    cdef dict made = new.copy()
    cdef list left = []
    cdef Py_ssize_t at = 0
    cdef PyObject *key
    cdef PyObject *value
    cdef PyObject *before
    while PyDict_Next(new, &at, &key, &value):
        before = PyDict_GetItem(old, <object> key)
        if before == value:
            continue
        if before == NULL or (octets_of(value)[0] | octets_of(before)[0]) & IS_PARTIAL:
            left.append(<object> key)
        else:
            made[<object> key] = renew(<bytes> value, <bytes> before, following)
    return made, left


cdef inline const uint8_t *octets_of(PyObject *data) noexcept:
    return <const uint8_t *> PyBytes_AS_STRING(<bytes> data)


cdef bytes renew(bytes new, bytes old, object following):
    """Return the packed zone `new` with the serial that must follow the served version `old`."""
    cdef const uint8_t *one = <const uint8_t *> PyBytes_AS_STRING(new)
    cdef const uint8_t *other = <const uint8_t *> PyBytes_AS_STRING(old)
    cdef uint32_t at = serial_at(one), place = serial_at(other), size = load32(one + 12)
    cdef uint32_t serial = load32(one + at), last = load32(other + place), next_one = last
    cdef bint is_given = one[0] & IS_SERIAL_GIVEN, is_same
    cdef bytes made
    is_same = (
        at == place
        and size == load32(other + 12)
        and not (one[0] ^ other[0]) & ~IS_SERIAL_GIVEN
        and not memcmp(one + 1, other + 1, at - 1)
        and not memcmp(one + at + 4, other + at + 4, size - at - 4)
    )
    if not is_same or (is_given and serial != last and not (serial - last) >> 31):
        next_one = following(serial, last, is_given)
    if (
        is_same and next_one == last and one[0] == other[0]
        and PyBytes_GET_SIZE(new) == PyBytes_GET_SIZE(old)
        and not memcmp(one + size, other + size, PyBytes_GET_SIZE(new) - size)
    ):
        return old
    if next_one == serial:
        return new
    made = PyBytes_FromStringAndSize(<const char *> one, PyBytes_GET_SIZE(new))
    store32(<uint8_t *> PyBytes_AS_STRING(made) + at, next_one)
    return made


cdef inline uint32_t serial_at(const uint8_t *zone) noexcept nogil:
    """Return the offset of the serial, the first of the five numbers that end the SOA RRset."""
    cdef uint32_t at = load32(zone + HEAD_OCTETS) + 4
    return at + SET_HEAD + load32(zone + at + 8) - 4 * SOA_NUMBERS
