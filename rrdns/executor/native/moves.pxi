# Computes where rotations resume after a table change, using `rrdns.executor.rotation`. Only the
# rotors that changed are visited.

cdef class _Led:
    """How often each address of a host was listed first; computed lazily, as it is rarely used."""

    cdef NativeExecutor executor
    cdef object host
    cdef object leads
    cdef bint was_asked

    def get(self, address, default=0):
        self.was_asked = True
        if self.leads is None:
            self.leads = self.executor.leads()
        return self.leads.get((self.host, address), default)


cdef tuple moves_between(
    NativeTable before, NativeTable table, list known, NativeExecutor executor,
):
    """Compute where changed rotors resume in a new table; return (moves, reusable moves).

    A move is (rotor number, that host's rotor number in the old table or -1 if it is new, the new
    position for each old one or () if unchanged). The second list has None for each move that
    depends on this executor's counts. Pass it as `known` to reuse it for the next executor.
    """
    cdef _Led led = _Led()
    cdef list found = [], shared = []
    cdef tuple rotors = table.table.rotors
    led.executor = executor
    numbers = moved_rotors(() if before is None else before.table.rotors, rotors)
    for index, number in enumerate(numbers):
        if number >= len(rotors):
            break
        move = None if known is None else known[index]
        led.was_asked = False
        if move is None:
            led.host = rotors[number].host
            move = (number, *origin_of(rotors[number], before, led))
        found.append(move)
        shared.append(None if led.was_asked else move)
    return found, shared


cdef tuple origin_of(object rotor, NativeTable before, _Led led):
    cdef object number = None
    if before is not None:
        number = before.table.numbers.get((rotor.host, rotor.rrtype))
    if number is None:
        return -1, ()
    old = before.table.rotors[number]
    return number, () if old.leads == rotor.leads else continuation(old, rotor, led)
