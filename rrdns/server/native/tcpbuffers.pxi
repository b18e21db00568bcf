# The buffers of one thread, which all its connections use in turn.

cdef enum:
    EVENTS = 8
    ACCEPTED_AT_ONCE = 16
    IDLE_MILLISECONDS = 1000
    # So little of a client that pipelines is answered in a turn: about a hundred queries.
    INPUT_OCTETS = 2 + QUERY_OCTETS
    # With more than this unsent, a client has to read before it gets further answers.
    ENOUGH_OCTETS = 64 * 1024
    REPLY_OCTETS = 65535
    OUTPUT_OCTETS = ENOUGH_OCTETS + 2 * (2 + REPLY_OCTETS)

cdef struct worker_t:
    epoll_event events[EVENTS]
    epoll_event greedy[EVENTS]
    uint8_t input[INPUT_OCTETS]
    uint8_t output[OUTPUT_OCTETS]

# What one turn has of a connection's octets.
cdef struct turn_t:
    uint32_t at              # what of the input is answered
    uint32_t size
    uint32_t written
    uint8_t is_miss
