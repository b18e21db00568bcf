# Converts the entries, nodes and branches of a Python table to C structures. This runs in the
# control thread, once per table, and adds no DNS logic to that of `rrdns.table.table`.


# --- Converting precompiled answers to C structures -------------------------------------------

cdef void fill_entry(entry_t *to, Arena arena, object entry, int rrtype) except *:
    cdef object template = entry.template
    cdef object bodies = entry.bodies if template is None else (template.body,)
    if entry.presigned is not None:
        to.presigned = new_presigned(arena, entry.presigned)
        bodies = (b"",)
    cdef body_t *made = <body_t *> arena.take(len(bodies) * sizeof(body_t))
    cdef Py_ssize_t index
    if not bodies or [len(head) for head in entry.heads] != [10] * 4:
        raise ValueError("an entry has at least one body, and four heads of ten bytes")
    for index, head in enumerate(entry.heads):
        memcpy(to.heads[index], <const uint8_t *> <bytes> head, 10)
    for index, body in enumerate(bodies):
        made[index].octets = copied(arena, body)
        made[index].size = len(body)
        made[index].answers = entry.answer_counts[index] if entry.answer_counts else 0
    to.rrtype = rrtype
    to.rcode_tally = entry.tally % (len(SLOTS) * len(RCODE_MNEMONICS))
    to.rotor = entry.rotor
    to.bodies = made
    to.body_count = len(bodies)
    if template is not None:
        fill_moves(to, arena, template)


cdef const presigned_t *new_presigned(Arena arena, object presigned) except NULL:
    cdef presigned_t *made = <presigned_t *> arena.take(sizeof(presigned_t))
    cdef step_t *steps = <step_t *> arena.take(len(presigned.steps) * sizeof(step_t))
    cdef Py_ssize_t index
    cdef uint32_t end
    if len(presigned.layout) != LAYOUT:
        raise ValueError(f"a layout has {LAYOUT} bytes")
    memcpy(made.layout, <const uint8_t *> <bytes> presigned.layout, LAYOUT)
    made.presignature_octets = LAYOUT
    made.size = presigned.octets
    made.apexes = presigned.apexes
    for index, step in enumerate(presigned.steps):
        steps[index].octets = copied(arena, step.octets)
        steps[index].size = len(step.octets)
        steps[index].kind = step.kind
        steps[index].value = step.value
        steps[index].apexes = step.apexes
        if step.kind == STEP_PRESIGNATURE:
            end = (steps[index].value & 0xFFFF) + (steps[index].value >> 16)
            made.presignature_octets = max(made.presignature_octets, end)
    made.steps = steps
    made.step_count = len(presigned.steps)
    return made


cdef void fill_moves(entry_t *to, Arena arena, object template) except *:
    cdef move_t *own = <move_t *> arena.take(len(template.own) * sizeof(move_t))
    cdef move_t *apex = <move_t *> arena.take(len(template.apex) * sizeof(move_t))
    cdef Py_ssize_t index, size = len(template.body)
    for index, (offset, distance) in enumerate(template.own):
        own[index].at = checked(offset, size)
        own[index].distance = distance
    for index, (offset, before) in enumerate(template.apex):
        apex[index].at = checked(offset, size)
        apex[index].distance = before
    to.is_template = 1
    to.own = own
    to.own_count = len(template.own)
    to.apex = apex
    to.apex_count = len(template.apex)


cdef uint32_t checked(Py_ssize_t offset, Py_ssize_t size) except? 0xFFFFFFFF:
    """Return a compression pointer's offset; raise ValueError if it is outside the body."""
    if offset < 0 or offset + 2 > size:
        raise ValueError("a pointer stands outside of its body")
    return <uint32_t> offset


cdef const entry_t *new_entry(Arena arena, object entry, int rrtype) except? NULL:
    """Convert a Python entry to a C one in the arena; None becomes NULL."""
    cdef entry_t *made
    if entry is None:
        return NULL
    made = <entry_t *> arena.take(sizeof(entry_t))
    fill_entry(made, arena, entry, rrtype)
    return made


cdef const node_t *new_node(Arena arena, object node) except? NULL:
    """Convert a Python node to a C one in the arena; None becomes NULL."""
    cdef node_t *made
    cdef entry_t *entries
    cdef branch_t *branch
    cdef Py_ssize_t index
    if node is None:
        return NULL
    made = <node_t *> arena.take(sizeof(node_t))
    entries = <entry_t *> arena.take(len(node.entries) * sizeof(entry_t))
    for index, (type_and_class, entry) in enumerate(node.entries.items()):
        if int.from_bytes(type_and_class[2:], "big") != CLASS_IN:
            raise ValueError("an entry is not of class IN")
        fill_entry(&entries[index], arena, entry, int.from_bytes(type_and_class[:2], "big"))
    made.entries = entries
    made.entry_count = len(node.entries)
    made.nodata = new_entry(arena, node.nodata, 0)
    made.is_above = node.is_above
    made.is_gone = node is NO_DOMAIN
    made.with_proofs = new_node(arena, node.signed)
    if node.branch is not None:
        branch = <branch_t *> arena.take(sizeof(branch_t))
        fill_branch(branch, arena, node.branch)
        made.branch = branch
    return made


cdef size_t octets_of(object node) except 0:
    """Estimate the arena bytes that a node needs, not counting its branch."""
    cdef size_t total = rounded(sizeof(node_t)) + rounded(len(node.entries) * sizeof(entry_t))
    cdef list entries = list(node.entries.values())
    if node.nodata is not None:
        entries.append(node.nodata)
        total += rounded(sizeof(entry_t))
    for entry in entries:
        total += rounded(len(entry.bodies) * sizeof(body_t))
        for body in entry.bodies:
            total += rounded(len(body))
    return total if node.signed is None else total + octets_of(node.signed)


# --- Converting the names below a zone apex to C structures -----------------------------------

cdef void fill_map(map_t *to, Arena arena, dict numbers) except *:
    """Fill a C hash table that maps each name relative to the apex to its index."""
    cdef uint64_t mask = 7, place
    cdef key_t *keys
    cdef bytes name
    while mask < 2 * <uint64_t> len(numbers):
        mask = 2 * mask + 1
    keys = <key_t *> arena.take((mask + 1) * sizeof(key_t))
    for name, number in numbers.items():
        place = hash_of(name, len(name)) & mask
        while keys[place].octets != NULL:
            place = (place + 1) & mask
        keys[place].hash = hash_of(name, len(name))
        keys[place].octets = copied(arena, name)
        keys[place].size = len(name)
        keys[place].value = number
        note_depth(to.depths, <const uint8_t *> name, len(name))
    to.keys = keys
    to.mask = mask


cdef void fill_branch(branch_t *to, Arena arena, object branch) except *:
    cdef bint is_plain = not branch.wildcards and not branch.cuts and branch.denial is None
    # Without wildcards, cuts or NSEC gaps, only the names that have a node need to be stored.
    cdef object prefixes = branch.nodes if is_plain else branch.prefixes
    cdef dict numbers = {prefix: number for number, prefix in enumerate(prefixes)}
    cdef below_t *below = <below_t *> arena.take(len(numbers) * sizeof(below_t))
    cdef below_t *each
    for prefix, number in numbers.items():
        each = &below[<Py_ssize_t> number]
        # The apex needs no node among the names below it: a lookup finds the apex's node first.
        each.node = new_node(arena, branch.nodes.get(prefix)) if prefix else NULL
        each.is_cut = prefix in branch.cuts
        each.has_wildcard = prefix in branch.wildcards
        each.wildcard = new_node(arena, branch.wildcards.get(prefix))
    fill_map(&to.names, arena, numbers)
    to.below = below
    to.nxdomain = new_entry(arena, branch.nxdomain, 0)
    to.is_plain = is_plain
    if branch.denial is not None:
        fill_gaps(to, arena, branch.denial, numbers)


cdef void fill_gaps(branch_t *to, Arena arena, object denial, dict numbers) except *:
    """Convert a signed zone's NSEC gaps; `numbers` maps prefixes to indexes in `to.below`."""
    cdef gap_t *gaps = <gap_t *> arena.take(len(denial.order) * sizeof(gap_t))
    cdef denied_t *denied
    cdef Py_ssize_t index, place
    cdef list found = [[] for _ in denial.order]
    for (index, encloser), node in denial.nodes.items():
        found[index].append((encloser, node))
    for index, owner in enumerate(denial.order):
        denied = <denied_t *> arena.take(len(found[index]) * sizeof(denied_t))
        for place, (encloser, node) in enumerate(found[index]):
            denied[place].encloser = to.below + <Py_ssize_t> numbers[encloser]
            denied[place].node = new_node(arena, node)
        gaps[index].owner = copied(arena, owner)
        gaps[index].size = len(owner)
        gaps[index].denied = denied
        gaps[index].denied_count = len(found[index])
    to.gaps = gaps
    to.gap_count = len(denial.order)


cdef inline void note_depth(uint64_t *depths, const uint8_t *name, uint64_t size) noexcept nogil:
    """Set the bit for a name's label count in `depths`; the root label is not counted."""
    cdef uint64_t at = 0
    cdef uint32_t depth = 0
    while at < size and name[at]:
        at += 1 + name[at]
        depth += 1
    depths[(depth >> 6) & 1] |= <uint64_t> 1 << (depth & 63)


cdef void note_depths(const uint8_t *blob, uint64_t size, uint64_t *depths) noexcept nogil:
    """Set a bit in `depths` for the label count of each name in a domain map's blob."""
    cdef uint64_t at = 0, start
    while at + 2 < size:
        start = at + 2
        at = start
        while at < size and blob[at]:
            at += 1 + blob[at]
        at += 1
        note_depth(depths, blob + start, at - start)
