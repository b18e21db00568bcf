# Advances rotations, and switches to a new table without stopping the executing thread.
#
# The control thread prepares an edition (a table, memory for its rotors, and start positions for
# the changed ones) and links it to the newest edition. The executing thread switches to it in
# `adopt_offered`. After that the old edition is never written, so its counts are final.


cdef inline void step(rotor_t *rotor) noexcept nogil:
    count(&rotor.turn, 1)
    rotor.position += 1
    if rotor.position >= rotor.count:
        rotor.position = 0


cdef void adopt_offered(executor_t *state) noexcept nogil:
    cdef edition_t *newer = published_edition(&state.edition.newer)
    while newer != NULL:
        take_over(state.edition, newer)
        state.edition = newer
        publish_number(&state.adopted, newer.number)
        newer = published_edition(&newer.newer)


cdef void take_over(const edition_t *old, edition_t *edition) noexcept nogil:
    """Carry the address rotations over to a new table, then reposition those that changed."""
    cdef uint32_t index, shared = min(old.rotor_count, edition.rotor_count)
    cdef const rotor_t *before
    cdef const move_on_t *move
    cdef rotor_t *rotor
    if shared:
        memcpy(edition.rotors, old.rotors, shared * sizeof(rotor_t))
        memcpy(edition.starts, old.starts, shared * sizeof(uint64_t))
    for index in range(edition.moved_count):
        move = &edition.moved[index]
        rotor = &edition.rotors[move.number]
        rotor.count = move.count
        rotor.turn = move.turn
        if move.before >= 0:
            before = &old.rotors[move.before]
            rotor.turn = before.turn
            if move.position_count:
                rotor.turn = move.positions[before.position % move.position_count]
        rotor.position = <uint32_t> (rotor.turn % rotor.count) if rotor.count else 0
        edition.starts[move.number] = rotor.turn


cdef void set_clock(executor_t *state, int64_t unix_now) noexcept nogil:
    state.unix_now = unix_now
    # Round the cookie timestamp down to the minute, like `rrdns.dns.options.cookie_time`.
    __atomic_store_n(&state.cookie_time, unix_now - unix_now % 60, __ATOMIC_RELAXED)
