# The structures for the answers of signed domains; `sealed.pxi` has their functions.

cdef struct step_t:
    # Octets of a body, and what is written behind them; as `sealed.Step`.
    const uint8_t *octets
    uint32_t size
    uint32_t value
    uint8_t kind
    uint8_t apexes

cdef struct presigned_t:
    # The records of an answer that has each domain's signatures, as `sealed.Sealed`.
    uint8_t layout[8]
    uint32_t presignature_octets     # what a seal of this layout has at least
    uint32_t size            # of the body, with apexes of no length
    uint32_t apexes
    uint32_t step_count
    const step_t *steps

cdef struct block_t:
    # The seals of some domains, as `rrdns.model.presignatures` stores them.
    const uint64_t *hashes
    const uint32_t *ends
    const uint8_t *records
    uint32_t count

cdef struct presignatures_t:
    const block_t *blocks
    uint64_t mask
