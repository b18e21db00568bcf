# Builds the answers of signed domains from a template that all domains of a profile share, and from
# each domain's precomputed signatures. It mirrors `rrdns.features.dnssec.presigned_answers` and
# `rrdns.model.presignatures`.

cdef enum:
    # The values of `presigned_answers.Kind`.
    STEP_APEX = 1
    STEP_PRESIGNATURE = 2
    STEP_LENGTH = 3
    STEP_LABELS = 4
    STEP_OWN = 5
    STEP_QNAME = 6
    LAYOUT = 8


cdef const uint8_t *find_presignature(
    const presignatures_t *presignatures, const presigned_t *presigned, const asked_t *asked,
    uint32_t apex_at,
) noexcept nogil:
    """Return the precomputed signatures of the domain at QNAME offset `apex_at`.

    Returns NULL if there are none, or if their layout does not match the template.
    """
    cdef const uint8_t *apex = asked.name + apex_at
    cdef uint32_t apex_octets = asked.name_octets - apex_at
    cdef uint64_t hashed = asked.hashed if apex_at == 0 else hash_of(apex, apex_octets)
    cdef const block_t *block = &presignatures.blocks[hashed & presignatures.mask]
    cdef uint32_t low = 0, high = block.count, middle, size
    cdef const uint8_t *record
    while low < high:
        middle = (low + high) >> 1
        if block.hashes[middle] < hashed:
            low = middle + 1
        else:
            high = middle
    if low == block.count or block.hashes[low] != hashed:
        return NULL
    record = block.records + block.ends[low]
    size = block.ends[low + 1] - block.ends[low]
    if size < apex_octets + presigned.presignature_octets or memcmp(record, apex, apex_octets):
        return NULL
    record += apex_octets
    return record if memcmp(record, presigned.layout, LAYOUT) == 0 else NULL


cdef void write_presigned(
    uint8_t *to, const presigned_t *presigned, const uint8_t *presignature, const asked_t *asked,
    uint32_t apex_at,
) noexcept nogil:
    """Write a signed answer's body: `presigned.size` bytes plus each copy of the apex name."""
    cdef const uint8_t *apex = asked.name + apex_at
    cdef uint32_t apex_octets = asked.name_octets - apex_at, depth = 0, index, size
    cdef const step_t *step
    while asked.labels[depth] != apex_at:
        depth += 1
    depth = asked.label_count - depth
    for index in range(presigned.step_count):
        step = &presigned.steps[index]
        memcpy(to, step.octets, step.size)
        to += step.size
        if step.kind == STEP_PRESIGNATURE:
            size = step.value >> 16
            memcpy(to, presignature + (step.value & 0xFFFF), size)
            to += size
        elif step.kind == STEP_APEX:
            memcpy(to, apex, apex_octets)
            to += apex_octets
        elif step.kind == STEP_LENGTH:
            store16(to, step.value + apex_octets)
            to += 2
        elif step.kind == STEP_LABELS:
            to[0] = <uint8_t> (step.value + depth)
            to += 1
        elif step.kind == STEP_OWN:
            store16(to, 0xC000 | (asked.end + step.value + step.apexes * apex_octets))
            to += 2
        elif step.kind == STEP_QNAME:
            store16(to, 0xC000 | (HEADER + apex_at - step.value))
            to += 2
