# The buffers of one thread, which all its connections use in turn.

cdef enum:
    EVENTS = 8
    ACCEPTED_AT_ONCE = 16
    IDLE_MILLISECONDS = 1000
    # The most input handled for one connection before others are served: about a hundred pipelined
    # queries.
    INPUT_OCTETS = 2 + QUERY_OCTETS
    # When more reply bytes than this are unsent, the client must read before it gets further
    # answers.
    ENOUGH_OCTETS = 64 * 1024
    REPLY_OCTETS = 65535
    OUTPUT_OCTETS = ENOUGH_OCTETS + 2 * (2 + REPLY_OCTETS)

cdef struct worker_t:
    epoll_event events[EVENTS]
    epoll_event greedy[EVENTS]
    uint8_t input[INPUT_OCTETS]
    uint8_t output[OUTPUT_OCTETS]

# Progress through the thread's input and output buffers while serving one connection.
cdef struct turn_t:
    uint32_t at              # input bytes already answered
    uint32_t size
    uint32_t written
    uint8_t is_miss
