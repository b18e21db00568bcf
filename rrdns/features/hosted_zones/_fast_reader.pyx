"""Parses common zone files directly into the packed format of `rrdns.model.packed_zones`.

`rrdns.features.hosted_zones.fast_reader` documents the interface. Anything unusual falls back to the
Python reader, so this module reports no errors and no warnings.
"""

from cpython.bytes cimport PyBytes_AS_STRING, PyBytes_FromStringAndSize, PyBytes_GET_SIZE
from cpython.unicode cimport PyUnicode_AsUTF8AndSize
from libc.stdint cimport uint8_t, uint32_t, uint64_t
from libc.string cimport memchr, memcmp, memcpy

cdef extern from "<sys/socket.h>" nogil:
    int AF_INET6

cdef extern from "<arpa/inet.h>" nogil:
    int inet_pton(int family, const char *text, void *address)

cdef enum:
    MAX_LABEL = 63
    MAX_NAME = 255
    MAX_RECORDS = 300
    MAX_NAMES = 1200
    MAX_TTL = 0x7FFFFFFF
    # Size limits for one file: its parsed names and RDATA, and the packed zone.
    BUFFER_OCTETS = 1 << 18
    OUTPUT_OCTETS = 1 << 18
    TYPE_A = 1
    TYPE_NS = 2
    TYPE_CNAME = 5
    TYPE_SOA = 6
    TYPE_PTR = 12
    TYPE_MX = 15
    TYPE_TXT = 16
    TYPE_AAAA = 28
    TYPE_SRV = 33
    TYPE_CAA = 257
    # Header flags and sizes of the packed format; they must match `rrdns.model.packed_zones`.
    HAS_WILDCARDS = 1
    HAS_CUTS = 2
    IS_SERIAL_GIVEN = 8
    HEAD_OCTETS = 16
    SOA_NUMBERS = 5

cdef enum result_t:
    IS_ODD                  # unsupported: fall back to the Python reader
    IS_FINE
    IS_NAMELESS             # a name is relative, but the file gives no origin

cdef enum token_t:
    NOTHING
    WORD
    QUOTED
    ODD

cdef struct name_t:
    const uint8_t *octets   # the name, relative to the apex
    uint32_t size
    uint32_t sets
    int first               # index of its first RRset
    int last
    bint is_cut

cdef struct record_t:
    const uint8_t *owner
    uint32_t owner_size
    uint32_t rrtype
    uint32_t ttl
    const uint8_t *rdata
    uint32_t size
    int next                # index of the next record in the RRset, or -1

cdef struct set_t:
    int next                # index of the owner's next RRset, or -1
    uint32_t rrtype
    uint32_t ttl
    uint32_t count
    int first
    int last
    const uint8_t *packed   # the RRset in packed form; NULL: use its records
    uint32_t packed_size

cdef struct reader_t:
    const uint8_t *at
    const uint8_t *end
    uint32_t depth          # the number of open parentheses
    const uint8_t *word
    uint32_t size
    uint8_t origin[MAX_NAME]
    uint32_t origin_size    # 0 while the origin is unknown
    const uint8_t *owner
    uint32_t owner_size
    bint has_default
    uint32_t default_ttl
    bint has_last
    uint32_t last_ttl

cdef struct buffer_t:
    uint8_t *octets
    uint32_t size
    uint32_t capacity
    bint is_full

# Shared work areas. This is safe because the GIL is held for the whole of each file.
cdef reader_t reader
cdef uint8_t buffer[BUFFER_OCTETS]
cdef uint32_t buffer_size
cdef record_t records[MAX_RECORDS]
cdef int record_count
cdef name_t names[MAX_NAMES]
cdef int name_count
cdef set_t sets[MAX_RECORDS + MAX_NAMES]
cdef int set_count
cdef int order[MAX_NAMES]
cdef uint8_t zone_octets[OUTPUT_OCTETS]
cdef uint8_t rest_octets[OUTPUT_OCTETS]


def pack_plain(
    bytes data, str file, object name_of, bytes profile, tuple over, bytes mname, bint skips_others,
):
    cdef const uint8_t *text = <const uint8_t *> PyBytes_AS_STRING(data)
    cdef Py_ssize_t size = PyBytes_GET_SIZE(data)
    cdef result_t result
    cdef bytes named
    cdef buffer_t rest = buffer_in(rest_octets), output
    cdef const uint8_t *apex
    cdef uint32_t apex_size
    cdef bint is_replaced = False
    cdef Py_ssize_t shown_size
    cdef const char *shown
    if memchr(text, 13, size) != NULL and memchr(text, 10, size) == NULL:
        return None
    try:
        shown = PyUnicode_AsUTF8AndSize(file, &shown_size)
    except UnicodeEncodeError:
        # Leave a file whose name is not valid UTF-8 to the Python reader.
        return None
    if shown_size > 0xFFFF:
        return None
    result = read_file(text, size, NULL, 0)
    if result == IS_NAMELESS:
        named = name_of(file)
        if named is None:
            return None
        result = read_file(
            text, size, <const uint8_t *> PyBytes_AS_STRING(named), PyBytes_GET_SIZE(named)
        )
    if result != IS_FINE or not gather(&apex, &apex_size, skips_others):
        return None
    put(&rest, <const uint8_t *> PyBytes_AS_STRING(profile), PyBytes_GET_SIZE(profile))
    put16(&rest, <uint32_t> shown_size)
    put(&rest, <const uint8_t *> shown, shown_size)
    if not cover(&rest, over, mname, &is_replaced):
        return None
    output = buffer_in(zone_octets)
    if not write_zone(&output, &rest, mname):
        return None
    return (
        PyBytes_FromStringAndSize(<const char *> apex, apex_size),
        PyBytes_FromStringAndSize(<const char *> output.octets, output.size),
        is_replaced,
    )


include "native/entries.pxi"
include "native/values.pxi"
include "native/sets.pxi"
include "native/octets.pxi"
