"""What the compiled executor is made of, for the modules that cimport it, such as the UDP loop.

A loop owns a `NativeExecutor` and uses its `state`, without the GIL, from one thread:

    adopt_offered(state)                  after each receive: the newest table, the newest limits
    set_clock(state, unix_now)            about once a second, for cookies
    size = execute(state, ...)            a packet becomes its reply in place, or is MISS
    size = limit_reply(state, ...)        where rate limiting is on; 0: send nothing

Everything that a table has is immutable. What moves (turns, counts, accounts) belongs to an
executor, and one thread writes it; others read it, so the words of it are written whole.
"""

from libc.stdint cimport int32_t, int64_t, uint8_t, uint16_t, uint32_t, uint64_t

from rrdns.executor._limits cimport account_t, limits_t, networks_t, range_t

cdef enum:
    # What `execute` returns where there is no reply to send. The packet is as it was.
    MISS = -1      # the responder's business
    SHORT = -2     # too short for a header: silence
    RESPONSE = -3  # QR is set: silence
    SLOT_COUNT = 4          # protocol and family, as `table.SLOTS` has them
    MAX_NAME = 255
    MAX_LABELS = 128        # 127 and the root
    MAX_COOKIE = 40
    MADE_OCTETS = 4096      # the largest answer that is made of a whole zone
    TYPE_PLACES = 258       # types that have a label of their own are below this


# --- a table ----------------------------------------------------------------------------------

cdef struct body_t:
    # The octets after the question, for one step of a rotation.
    const uint8_t *octets
    uint32_t size
    uint16_t answers         # ANCOUNT, if the bodies of an entry differ in it; else 0

cdef struct move_t:
    # A pointer in a body that moves with the QNAME: its place, and its target's, in the body.
    uint32_t at
    uint32_t distance

include "native/presignatures.pxi"

cdef struct entry_t:
    # One remembered answer, as `table.Entry`.
    uint8_t heads[4][10]     # octets 2 to 11 of the reply; index RD + 2 * has an OPT
    uint16_t rrtype
    uint16_t rcode_tally     # where the counters of its RCODE begin, within those of a type
    int32_t rotor            # -1: nothing rotates, the first body is the only one
    uint32_t body_count
    uint32_t own_count
    uint32_t apex_count
    uint8_t is_template
    const body_t *bodies
    const move_t *own        # pointers to names in the body
    const move_t *apex       # pointers into the QNAME, so far before the apex
    const presigned_t *presigned   # NULL: the body has all octets

cdef struct branch_t

cdef struct node_t:
    # One owner name: entries by QTYPE, all of class IN; and what answers the other types.
    uint32_t entry_count
    uint8_t is_above         # an apex stands below it: names between them are misses
    uint8_t is_gone          # no domain any more, although the blocks of the domains have it
    const entry_t *entries
    const entry_t *nodata    # NULL: they are misses
    const branch_t *branch   # an apex has one; NULL for other names
    const node_t *with_proofs    # for queries with DO; NULL: they get the same

cdef struct key_t:
    uint64_t hash
    const uint8_t *octets
    uint32_t size            # 0 with octets NULL: an empty place
    uint32_t value

cdef struct map_t:
    # Names to numbers, by open addressing. `depths` has a bit for each number of labels that
    # one of the names has: others need not be looked for.
    const key_t *keys
    uint64_t mask
    uint64_t depths[2]

cdef struct below_t:
    # A name in a zone or profile, relative to its apex.
    const node_t *node       # a profile's; a zone's nodes stand in `table_t.names`
    const node_t *wildcard   # with has_wildcard: NULL is the responder's business
    uint8_t has_wildcard
    uint8_t is_cut           # a delegation or redirection: names at or below it are misses

cdef struct denied_t:
    # What answers names in a gap that have this closest encloser.
    const below_t *encloser
    const node_t *node

cdef struct gap_t:
    # Where names may be missing: behind the owner of an NSEC record, up to the next.
    const uint8_t *owner     # as `names.sort_key` writes it
    uint32_t size
    uint32_t denied_count
    const denied_t *denied

cdef struct branch_t:
    # What stands below an apex, and what answers names that do not.
    map_t names
    const below_t *below     # by number in `names`
    const entry_t *nxdomain  # NULL: misses
    uint8_t is_plain         # neither wildcards nor cuts nor gaps
    uint32_t gap_count       # of a signed zone, for queries with DO
    const gap_t *gaps

include "native/names.pxi"

cdef struct domains_t:
    # The filtered domains, as `rrdns.model.domains` stores them.
    const uint64_t *slots
    uint64_t mask
    const uint8_t *blob
    uint64_t blob_size
    uint64_t depths[2]
    const node_t *const *profiles    # the apexes of profiles, by number

cdef struct table_t:
    names_t names
    wholes_t wholes
    domains_t domains
    presignatures_t presignatures
    const entry_t *refused
    uint16_t udp_payload
    uint8_t is_signed        # some zone is: what that adds is the responder's business
    uint16_t secret_count
    uint32_t nsid_size
    const uint8_t *nsid      # the whole option; size 0: not told
    uint8_t keepalive[6]     # the whole option
    const uint8_t *secrets   # 16 octets each, the first signs


# --- what one executor owns -------------------------------------------------------------------

cdef struct rotor_t:
    uint64_t turn            # steps since the start, counted on over publishes
    uint32_t position        # turn modulo count
    uint32_t count           # variants

cdef struct move_on_t:
    # A rotor that differs from the one of its number in the edition before, and where it starts.
    uint32_t number
    uint32_t count           # variants
    int32_t before           # the number of its host in the edition before; -1: it is new
    uint32_t turn            # where a new one starts
    uint32_t position_count  # 0: it continues at the same turn
    const uint32_t *positions    # else the new turn for each old position

cdef struct edition_t:
    # One thing that was offered to an executor: a table, with the rotation under it.
    const table_t *table
    limits_t *limits         # NULL: no rate limiting
    uint64_t number
    uint32_t rotor_count
    rotor_t *rotors
    uint64_t *starts         # `rotor_t.turn` when the rotor was adopted
    uint32_t moved_count
    const move_on_t *moved   # the other rotors continue as they are
    edition_t *newer         # NULL: there is none

cdef struct asked_t:
    # A packet's question and OPT.
    int32_t code             # 0, or why the packet is no ordinary query
    uint64_t hashed          # of the whole name
    uint32_t name_octets
    uint32_t end             # where the question ends in the packet
    uint32_t label_count
    uint16_t rrtype
    uint16_t rrclass
    uint16_t udp_octets
    uint8_t has_opt
    uint8_t dnssec_ok
    uint8_t wants_nsid
    uint8_t wants_keepalive
    uint8_t has_cookie
    uint8_t cookie_octets
    uint8_t labels[MAX_LABELS]    # offsets in `name`, the root's last
    uint8_t cookie[MAX_COOKIE]
    uint8_t name[MAX_NAME + 1]    # lowercase

cdef struct found_t:
    # What answers a question, and what its replies have in common with others.
    const entry_t *entry
    uint32_t apex_at         # where the apex begins within the QNAME
    uint32_t wildcard_at     # the same of the name that has the wildcard; 0: none was used
    const node_t *apex       # the deepest apex; NULL: the QNAME itself is a name of our zones
    # What a whole zone answers is made for the query: `entry` points to it then.
    entry_t made
    body_t body
    uint8_t octets[MADE_OCTETS]

cdef struct executor_t:
    edition_t *edition       # the one in use
    uint64_t adopted         # its number, for the control side
    int64_t unix_now
    uint64_t cookie_time     # other threads read it
    uint64_t truncated
    uint64_t limited[2]      # dropped, slipped
    uint64_t *counts         # by type, RCODE and slot, as `table.TALLY_KEYS`
    uint16_t first_tally[TYPE_PLACES]
    const asked_t *asked     # the query that was executed last
    found_t found            # and what answers it
    asked_t own              # where `execute` reads one


# --- for a loop -------------------------------------------------------------------------------

# Make the packet of `size` octets in `buffer` its own reply, of at most `room` octets (room is at
# least size); return the reply's size or one of the codes above. `client` is the packed address
# (4 or 16 octets).
cdef int32_t execute(
    executor_t *state, uint8_t *buffer, uint32_t size, uint32_t room,
    const uint8_t *client, uint32_t client_octets, uint32_t slot,
) noexcept nogil

# The same in steps, for who has several packets at hand: what a step asks the memory for is there
# when the next one is taken, if those of other packets come between. The table has to stay the same.
cdef void read_packet(
    const executor_t *state, asked_t *asked, const uint8_t *packet, uint32_t size,
) noexcept nogil
cdef void read_ahead(const executor_t *state, const asked_t *asked) noexcept nogil
cdef int32_t execute_read(
    executor_t *state, const asked_t *asked, uint8_t *buffer, uint32_t room,
    const uint8_t *client, uint32_t client_octets, uint32_t slot,
) noexcept nogil

# Limit the reply that `execute` just made: return the size to send, 0 for nothing. `now` is in
# whole seconds of a clock that does not go back.
cdef uint32_t limit_reply(
    executor_t *state, uint8_t *reply, uint32_t size,
    const uint8_t *client, uint32_t client_octets, int64_t now,
) noexcept nogil

# Tell whether a client is in one of the networks.
cdef bint has_client(
    const networks_t *networks, const uint8_t *client, uint32_t client_octets,
) noexcept nogil

# Go on to the newest table and limits that the control side offered; cheap where there are none.
cdef void adopt_offered(executor_t *state) noexcept nogil

# Make and check cookies with this time, in unix seconds.
cdef void set_clock(executor_t *state, int64_t unix_now) noexcept nogil


cdef class Arena:
    cdef void **_blocks
    cdef size_t _count
    cdef uint8_t *_free
    cdef size_t _left
    cdef void *take(self, size_t size) except NULL
    cdef void *_add(self, size_t size) except NULL

cdef class NativeExecutor

cdef class NativeTable:
    cdef table_t raw
    cdef readonly object table   # the Python one
    cdef readonly int read       # names that were read from it, and not taken over
    cdef object names            # what owns the memory that `raw` refers to
    cdef object wholes
    cdef object domains
    cdef object presignatures
    cdef dict profiles
    cdef object refused
    cdef list _options           # NSID and keepalive
    cdef list _moves             # where its rotors start after those of the table before
    cdef object _before          # that one, weakly
    cdef object __weakref__
    cdef Arena arena
    cdef void _fill_wholes(self, object previous) except *
    cdef void _check_rotors(self, NativeTable previous) except *
    cdef void _fill_domains(self, NativeTable previous) except *
    cdef void _fill_options(self, object snapshot, NativeTable previous) except *
    cdef list moves(self, NativeTable before, NativeExecutor executor)

cdef class NativeNetworks:
    cdef networks_t raw
    cdef Arena arena
    cdef const range_t *_ranges(self, list networks) except NULL

cdef class NativeLimits:
    cdef limits_t raw
    cdef Arena arena
    cdef NativeNetworks exempt

cdef class NativeExecutor:
    cdef executor_t *state       # for the thread that executes
    cdef list _editions          # those that are in use, or will be
    cdef object _earlier         # leads of those that are not
    cdef uint32_t _stagger
    cdef uint8_t *_scratch
    cdef void _offer(self, NativeTable table, NativeLimits limits) except *
