# The structures for the answers of signed domains; `presigned.pxi` has their functions.

cdef struct step_t:
    # One step in writing a signed answer: literal bytes, then a variable field chosen by `kind`.
    # Mirrors `presigned_answers.Step`.
    const uint8_t *octets
    uint32_t size
    uint32_t value
    uint8_t kind
    uint8_t apexes

cdef struct presigned_t:
    # The template of a signed answer, to be filled with each domain's precomputed signatures.
    uint8_t layout[8]
    uint32_t presignature_octets     # minimum size of a domain's signature data
    uint32_t size            # size of the reply body, not counting the copies of the apex name
    uint32_t apexes
    uint32_t step_count
    const step_t *steps

cdef struct block_t:
    # One block of precomputed signatures, as `rrdns.model.presignatures` stores it.
    const uint64_t *hashes
    const uint32_t *ends
    const uint8_t *records
    uint32_t count

cdef struct presignatures_t:
    const block_t *blocks
    uint64_t mask
