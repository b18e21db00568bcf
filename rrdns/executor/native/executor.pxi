# The Python interface of the compiled executor, used to control the UDP and TCP loops.

cdef enum:
    SCRATCH = 65535


cdef class _Edition:
    """Owns the memory of one `edition_t`: a version of the table, rate limits and rotations.

    It also keeps that table and those limits alive.
    """

    cdef edition_t raw
    cdef NativeTable table
    cdef NativeLimits limits
    # Indexes of the address rotations that changed since the previous table.
    cdef list moved
    cdef object rate_limit_keys
    cdef Arena arena

    def __cinit__(
        self, NativeTable table, NativeLimits limits, _Edition before, uint32_t stagger, list moves,
    ):
        cdef tuple rotors = table.table.rotors
        cdef move_on_t *moved
        cdef uint32_t *places
        cdef Py_ssize_t index, place
        self.table = table
        self.limits = limits
        self.rate_limit_keys = None if limits is None else RateLimitKeys(table.table)
        self.moved = moved_rotors(() if before is None else before.table.table.rotors, rotors)
        self.arena = Arena()
        self.raw.table = &table.raw
        self.raw.limits = NULL if limits is None else &limits.raw
        self.raw.number = 1 if before is None else before.raw.number + 1
        self.raw.rotor_count = len(rotors)
        self.raw.rotors = <rotor_t *> self.arena.take(len(rotors) * sizeof(rotor_t))
        self.raw.starts = <uint64_t *> self.arena.take(len(rotors) * sizeof(uint64_t))
        moved = <move_on_t *> self.arena.take(len(moves) * sizeof(move_on_t))
        for index, (number, old, positions) in enumerate(moves):
            moved[index].number = number
            moved[index].count = len(rotors[number].leads)
            moved[index].before = old
            moved[index].turn = stagger
            moved[index].position_count = len(positions)
            places = <uint32_t *> self.arena.take(len(positions) * sizeof(uint32_t))
            for place, position in enumerate(positions):
                places[place] = position
            moved[index].positions = places
        self.raw.moved = moved
        self.raw.moved_count = len(moves)

    cdef void add_leads(self, object leads, object numbers) except *:
        """Add to `leads` how often the given rotations listed each address first."""
        cdef tuple rotors = self.table.table.rotors
        cdef Py_ssize_t number
        for number in numbers:
            if number < len(rotors):
                add_leads(
                    leads, rotors[number], self.raw.starts[number],
                    counted(&self.raw.rotors[number].turn),
                )


cdef class NativeExecutor:
    def __cinit__(self, object table, uint32_t stagger=0):
        cdef NativeTable native = as_native(table, None)
        cdef _Edition first = _Edition(native, None, None, stagger, native.moves(None, None))
        cdef edition_t nothing
        self.state = <executor_t *> own_lines(sizeof(executor_t))
        self.state.counts = <uint64_t *> own_lines(
            len(TALLY_KEYS) * SLOT_COUNT * sizeof(uint64_t)
        )
        self._scratch = <uint8_t *> own_lines(SCRATCH)
        for rrtype in range(TYPE_PLACES):
            self.state.first_tally[<Py_ssize_t> rrtype] = tally(rrtype, RCODE_NOERROR)
        memset(&nothing, 0, sizeof(nothing))
        take_over(&nothing, &first.raw)
        self.state.edition = &first.raw
        self.state.asked = &self.state.own
        self.state.adopted = 1
        self._editions = [first]
        self._earlier = Counter()
        self._stagger = stagger

    def __dealloc__(self):
        if self.state != NULL:
            free(self.state.counts)
        free(self.state)
        free(self._scratch)

    # --- Updating the table, the rate limits and the clock ------------------------------------

    def offer(self, object table):
        cdef _Edition newest = self._editions[-1]
        self._offer(as_native(table, newest.table), newest.limits)

    def limit_to(self, NativeLimits limits):
        cdef _Edition newest = self._editions[-1]
        self._offer(newest.table, limits)

    cdef void _offer(self, NativeTable table, NativeLimits limits) except *:
        cdef _Edition newest = self._editions[-1]
        cdef list moves = [] if table is newest.table else table.moves(newest.table, self)
        cdef _Edition edition = _Edition(table, limits, newest, self._stagger, moves)
        self._editions.append(edition)
        publish_edition(&newest.raw.newer, &edition.raw)
        self.release()

    def release(self):
        cdef uint64_t adopted = published_number(&self.state.adopted)
        cdef _Edition oldest
        while True:
            oldest = self._editions[0]
            if oldest.raw.number >= adopted:
                return
            moved = (<_Edition> self._editions[1]).moved
            if moved:
                earlier = Counter(self._earlier)
                oldest.add_leads(earlier, moved)
                self._earlier = earlier
            del self._editions[0]

    def adopt(self, object table):
        self.offer(table)
        adopt_offered(self.state)
        self.release()

    def set_time(self, double unix_now):
        set_clock(self.state, <int64_t> unix_now)

    def allow_plans(self, int count):
        pass

    @property
    def table(self):
        return (<_Edition> self._editions[-1]).table.table

    @property
    def cookie_time(self):
        return counted(&self.state.cookie_time)

    # --- Answering queries --------------------------------------------------------------------

    def execute(self, bytes packet, uint32_t slot, bytes client=bytes(4)):
        cdef int32_t size
        check_client(slot, client)
        if len(packet) > SCRATCH:
            return None
        memcpy(self._scratch, <const uint8_t *> packet, len(packet))
        size = execute(
            self.state, self._scratch, len(packet), SCRATCH,
            <const uint8_t *> client, len(client), slot,
        )
        return self._scratch[:size] if size >= 0 else None

    def execute_within(self, bytes packet, uint32_t capacity, uint32_t slot, bytes client=bytes(4)):
        cdef uint8_t *buffer
        cdef int32_t size
        check_client(slot, client)
        if capacity < len(packet):
            raise ValueError("a buffer has room for its packet")
        buffer = copy_of(packet, capacity)
        size = execute(
            self.state, buffer, len(packet), capacity, <const uint8_t *> client, len(client), slot
        )
        try:
            return size, buffer[:size if size >= 0 else len(packet)]
        finally:
            free(buffer)

    def wildcard_at(self, bytes reply):
        # `find_entry` cannot tell: it gives up on a miss, often before it has met the wildcard.
        cdef object keys = (<_Edition> self._editions[-1]).rate_limit_keys
        cdef const uint8_t *octets = reply
        cdef uint32_t end = end_of_name(octets, HEADER, len(reply))
        if keys is None or end == 0 or is_negative(octets):
            return 0
        wildcard = keys.wildcard_of(reply[HEADER:end].lower())
        return 0 if wildcard is None else end - HEADER - len(wildcard[2:])

    def limit(self, bytes client, bytes packet, bytes reply, int64_t now, uint32_t wildcard_at):
        cdef uint8_t *buffer
        cdef uint32_t size
        check_client(0, client)
        if len(reply) < HEADER:
            raise ValueError("a reply has a header")
        read_packet(self.state, &self.state.own, packet, len(packet))
        self.state.asked = &self.state.own
        self.state.hit.wildcard_at = wildcard_at
        buffer = copy_of(reply, len(reply))
        size = limit_reply(
            self.state, buffer, len(reply), <const uint8_t *> client, len(client), now
        )
        try:
            return buffer[:size] if size else None
        finally:
            free(buffer)

    def turn(self, object host, int rrtype):
        cdef _Edition newest
        cdef rotor_t *rotor
        adopt_offered(self.state)
        newest = self._editions[-1]
        rotor = &newest.raw.rotors[<Py_ssize_t> newest.table.table.numbers[host, rrtype]]
        turn = rotor.turn
        step(rotor)
        return turn

    # --- Counters for the metrics -------------------------------------------------------------

    @property
    def truncated(self):
        return counted(&self.state.truncated)

    def limited(self):
        cdef Py_ssize_t index
        counts = {}
        for index, action in enumerate(("dropped", "slipped")):
            if number := counted(&self.state.limited[index]):
                counts[action] = number
        return counts

    def answered(self):
        cdef Py_ssize_t index = 0, slot
        counts = {}
        for label, rcode in TALLY_KEYS:
            for slot in range(SLOT_COUNT):
                if number := counted(&self.state.counts[index + slot]):
                    counts[label, rcode, slot] = number
            index += SLOT_COUNT
        return counts

    def leads(self):
        # Copy the rotation state first: another thread may free old tables while this runs.
        cdef uint64_t adopted = published_number(&self.state.adopted)
        cdef list editions = list(self._editions)
        cdef object earlier = self._earlier
        cdef _Edition edition, last = editions[0]
        leads = Counter(earlier)
        for edition in editions[1:]:
            if edition.raw.number > adopted:
                break
            last.add_leads(leads, edition.moved)
            last = edition
        last.add_leads(leads, range(last.raw.rotor_count))
        return leads


cdef uint8_t *copy_of(bytes octets, size_t capacity) except NULL:
    """Copy bytes to a new buffer of exactly `capacity` bytes; the caller must free it."""
    cdef uint8_t *buffer = <uint8_t *> malloc(max(capacity, <size_t> 1))
    if buffer == NULL:
        raise MemoryError
    memcpy(buffer, <const uint8_t *> octets, len(octets))
    return buffer


cdef void check_client(uint32_t slot, bytes client) except *:
    if slot >= SLOT_COUNT or len(client) not in (4, 16):
        raise ValueError("a slot is from 0 to 3, and a packed address has 4 or 16 bytes")


cdef NativeTable as_native(object table, NativeTable previous):
    return table if isinstance(table, NativeTable) else NativeTable(table, previous)
