"""The compiled executor: answers a packet from a table, or reports a miss, without the GIL.

It does what `rrdns.executor.python` does in Python, with the same tables and the same tests. The
code is in `native/`, one file per topic. `_native.pxd` has the shared structures, and explains how
a server loop uses them.

The hot path (query, lookup, reply) uses neither sockets nor clocks.
"""

from collections import Counter
from ipaddress import collapse_addresses
from operator import attrgetter
from weakref import ref

from rrdns.dns.options import QueryContext, Transport, reply_options
from rrdns.dns.query import Edns
from rrdns.model.domains import DomainMap
from rrdns.model.rrtypes import RCODE_MNEMONICS
from rrdns.model.zone_map import packed_zones
from rrdns.executor.rate_limit_keys import RateLimitKeys
from rrdns.executor.rotation import add_leads, continuation, moved_rotors
from rrdns.table.table import NO_DOMAIN, SLOTS, TALLY_KEYS, NameEntries, tally

# The hot path: turns a query into its reply.
include "native/octets.pxi"
include "native/query.pxi"
include "native/lookup.pxi"
include "native/presigned.pxi"
include "native/hosted.pxi"
include "native/records.pxi"
include "native/cookie.pxi"
include "native/reply.pxi"
include "native/rotation.pxi"
include "native/limit.pxi"

# The control thread's side: converting tables and limits, and the executor's Python interface.
include "native/arena.pxi"
include "native/compile.pxi"
include "native/hostedparts.pxi"
include "native/table.pxi"
include "native/moves.pxi"
include "native/limits.pxi"
include "native/executor.pxi"

globals().update(MISS=MISS, SHORT=SHORT, RESPONSE=RESPONSE)
# Constants that are duplicated from the Python code, exported so that a test can compare them.
NUMBERS = {
    "TYPE_PLACES": TYPE_PLACES,
    "SLOT_COUNT": SLOT_COUNT,
    "MAX_NAME": MAX_NAME,
    "MAX_LABEL": MAX_LABEL,
    "HEADER": HEADER,
    "META": (FIRST_META, LAST_META),
    "STEPS": (STEP_APEX, STEP_PRESIGNATURE, STEP_LENGTH, STEP_LABELS, STEP_OWN, STEP_QNAME),
    "LAYOUT": LAYOUT,
    "PLACES": PLACES,
    "WINDOW_SECONDS": WINDOW_SECONDS,
    "SECRET": SECRET,
    "EDE_NOT_AUTHORITATIVE": EDE_NOT_AUTHORITATIVE,
}
