"""The compiled executor's C declarations, for the modules that cimport it, such as the UDP loop.

A loop owns a `NativeExecutor` and uses its `state`, without the GIL, from one thread:

    adopt_offered(state)                  after each receive: the newest table, the newest limits
    set_clock(state, unix_now)            about once a second, for cookies
    size = execute(state, ...)            overwrites a query with its reply, or returns MISS
    size = limit_reply(state, ...)        where rate limiting is on; 0: send nothing

Tables are immutable. Mutable state (rotations, counters, token buckets) belongs to an executor.
One thread writes that state and others read it, so each word is stored atomically.
"""

from libc.stdint cimport int32_t, int64_t, uint8_t, uint16_t, uint32_t, uint64_t

from rrdns.executor._limits cimport account_t, limits_t, networks_t, range_t

cdef enum:
    # Negative results of `execute`: there is no reply to send, and the packet is unchanged.
    MISS = -1      # not in the table: the responder must answer
    SHORT = -2     # too short for a header: drop it
    RESPONSE = -3  # QR is set, so it is not a query: drop it
    SLOT_COUNT = 4          # protocol and family, as `table.SLOTS` has them
    MAX_NAME = 255
    MAX_LABELS = 128        # 127 and the root
    MAX_COOKIE = 40
    MADE_OCTETS = 4096      # the largest answer that is built from a whole zone
    TYPE_PLACES = 258       # all types with their own metric label are below this


# --- a table ----------------------------------------------------------------------------------

cdef struct body_t:
    # The bytes of a reply after its question section, for one address order.
    const uint8_t *octets
    uint32_t size
    uint16_t answers         # ANCOUNT, if the bodies of an entry differ in it; else 0

cdef struct move_t:
    # A compression pointer to patch for each QNAME: its offset in the body, and its target's
    # distance from the start of the body or from the apex.
    uint32_t at
    uint32_t distance

include "native/presignatures.pxi"

cdef struct entry_t:
    # One precompiled answer; mirrors `table.Entry`.
    uint8_t heads[4][10]     # bytes 2 to 11 of the reply; index RD + 2 * has an OPT
    uint16_t rrtype
    uint16_t rcode_tally     # offset of its RCODE's counters within those of a type
    int32_t rotor            # -1: nothing rotates, the first body is the only one
    uint32_t body_count
    uint32_t own_count
    uint32_t apex_count
    uint8_t is_template
    const body_t *bodies
    const move_t *own        # pointers to names in the body
    const move_t *apex       # pointers into the QNAME, `distance` bytes before the apex
    const presigned_t *presigned   # NULL: the body is complete, no signatures to insert

cdef struct branch_t

cdef struct node_t:
    # One owner name: its entries by QTYPE (class IN only), and the NODATA entry for other types.
    uint32_t entry_count
    uint8_t is_above         # another apex is below it: names in between are misses
    uint8_t is_gone          # a removed domain that is still in the domain map's blob
    const entry_t *entries
    const entry_t *nodata    # NULL: other types are misses
    const branch_t *branch   # an apex has one; NULL for other names
    const node_t *with_proofs    # for queries with DO; NULL: they get this node too

cdef struct key_t:
    uint64_t hash
    const uint8_t *octets
    uint32_t size            # 0 with octets NULL: an empty slot
    uint32_t value

cdef struct map_t:
    # An open-addressing hash table from names to indexes. `depths` has a bit for each label count
    # that occurs, so that lookups of other counts can be skipped.
    const key_t *keys
    uint64_t mask
    uint64_t depths[2]

cdef struct below_t:
    # A name in a zone or profile, relative to its apex.
    const node_t *node       # for profiles only; a zone's nodes are in `table_t.names`
    const node_t *wildcard   # with has_wildcard: NULL leaves it to the responder
    uint8_t has_wildcard
    uint8_t is_cut           # a delegation or redirection: names at or below it are misses

cdef struct denied_t:
    # The signed answer for nonexistent names in one NSEC gap that have this closest encloser.
    const below_t *encloser
    const node_t *node

cdef struct gap_t:
    # The range of nonexistent names that one NSEC record covers, from its owner to the next.
    const uint8_t *owner     # as `names.sort_key` writes it
    uint32_t size
    uint32_t denied_count
    const denied_t *denied

cdef struct branch_t:
    # The names below an apex, and the answers for names that do not exist there.
    map_t names
    const below_t *below     # by number in `names`
    const entry_t *nxdomain  # NULL: left to the responder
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
    uint8_t is_signed        # some zone is signed: most DNSSEC types are misses
    uint16_t secret_count
    uint32_t nsid_size
    const uint8_t *nsid      # the whole option; size 0: not configured
    uint8_t keepalive[6]     # the whole option
    const uint8_t *secrets   # 16 bytes each; the first signs new cookies


# --- the state of one executor ----------------------------------------------------------------

cdef struct rotor_t:
    uint64_t turn            # steps since the start, kept across table changes
    uint32_t position        # turn modulo count
    uint32_t count           # variants

cdef struct move_on_t:
    # Where to resume a rotor (a host's rotation state) that changed since the previous edition.
    uint32_t number
    uint32_t count           # variants
    int32_t before           # its host's rotor number in the previous edition; -1: new
    uint32_t turn            # where a new one starts
    uint32_t position_count  # 0: it continues at the same turn
    const uint32_t *positions    # else the new turn for each old position

cdef struct edition_t:
    # One version of an executor's inputs: a table, its rate limits and its rotation state.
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
    # A parsed query: its question and EDNS options.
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
    # The result of a table lookup: the entry, and the apex and wildcard that rate limiting needs.
    const entry_t *entry
    uint32_t apex_at         # where the apex begins within the QNAME
    uint32_t wildcard_at     # where the wildcard's parent begins; 0: no wildcard matched
    const node_t *apex       # the deepest apex; NULL: the QNAME itself is a name of our zones
    # An answer from a whole zone is built in these fields; `entry` then points to `made`.
    entry_t made
    body_t body
    uint8_t octets[MADE_OCTETS]

cdef struct executor_t:
    edition_t *edition       # the one in use
    uint64_t adopted         # its number, for the control thread
    int64_t unix_now
    uint64_t cookie_time     # other threads read it
    uint64_t truncated
    uint64_t limited[2]      # dropped, slipped
    uint64_t *counts         # by type, RCODE and slot, as `table.TALLY_KEYS`
    uint16_t first_tally[TYPE_PLACES]
    const asked_t *asked     # the query that was executed last
    found_t found            # its lookup result
    asked_t own              # storage for the query that `execute` parses


# --- the interface for server loops -----------------------------------------------------------

# Overwrite the query of `size` bytes in `buffer` with its reply; `capacity` is the buffer's size.
# Return the reply's size, or MISS, SHORT or RESPONSE. `client` is the packed address (4 or 16
# bytes).
cdef int32_t execute(
    executor_t *state, uint8_t *buffer, uint32_t size, uint32_t capacity,
    const uint8_t *client, uint32_t client_octets, uint32_t slot,
) noexcept nogil

# `execute` split into three steps for batches. Each step prefetches memory for the next, so run one
# step for all packets before the next step. The table must not change in between.
cdef void read_packet(
    const executor_t *state, asked_t *asked, const uint8_t *packet, uint32_t size,
) noexcept nogil
cdef void read_ahead(const executor_t *state, const asked_t *asked) noexcept nogil
cdef int32_t execute_read(
    executor_t *state, const asked_t *asked, uint8_t *buffer, uint32_t capacity,
    const uint8_t *client, uint32_t client_octets, uint32_t slot,
) noexcept nogil

# Apply rate limiting to the reply that `execute` just made: return the size to send, or 0 to drop
# it. `now` is in whole seconds of a monotonic clock.
cdef uint32_t limit_reply(
    executor_t *state, uint8_t *reply, uint32_t size,
    const uint8_t *client, uint32_t client_octets, int64_t now,
) noexcept nogil

# Return whether a client's address is in one of the networks.
cdef bint has_client(
    const networks_t *networks, const uint8_t *client, uint32_t client_octets,
) noexcept nogil

# Switch to the newest table and limits that the control thread offered; cheap if there are none.
cdef void adopt_offered(executor_t *state) noexcept nogil

# Set the Unix time used to create and validate DNS cookies.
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
    cdef readonly int read       # how many names were converted rather than shared
    cdef object names            # this and the following own the memory that `raw` points to
    cdef object wholes
    cdef object domains
    cdef object presignatures
    cdef dict profiles
    cdef object refused
    cdef list _options           # NSID and keepalive
    cdef list _moves             # cached result of `moves_between`
    cdef object _before          # weak reference to the table that `_moves` starts from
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
    cdef list _editions          # the edition in use, and those offered since
    cdef object _earlier         # first-address counts of released editions
    cdef uint32_t _stagger
    cdef uint8_t *_scratch
    cdef void _offer(self, NativeTable table, NativeLimits limits) except *
