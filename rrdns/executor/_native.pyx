"""The compiled executor: a packet and a table to a reply, or a miss, without the interpreter.

It does what `rrdns.executor.python` does in Python, with the same tables and the same tests. The
parts stand in `native/`, each about one thing; `_native.pxd` has the structures that they share, and
says how a loop uses them.

The pure function from packet and table to reply (query, lookup, reply) knows no socket and no clock.
"""

from collections import Counter
from ipaddress import collapse_addresses
from operator import attrgetter
from weakref import ref

from rrdns.dns.options import Asker, Transport, reply_options
from rrdns.dns.query import Edns
from rrdns.model.domains import DomainMap
from rrdns.model.rrtypes import RCODE_MNEMONICS
from rrdns.model.zone_map import packed_zones
from rrdns.executor.rotation import add_leads, continuation, moved_rotors
from rrdns.table.table import NO_DOMAIN, SLOTS, TALLY_KEYS, Node, tally

# The hot path: a packet to its reply.
include "native/octets.pxi"
include "native/query.pxi"
include "native/lookup.pxi"
include "native/presigned.pxi"
include "native/whole.pxi"
include "native/records.pxi"
include "native/cookie.pxi"
include "native/reply.pxi"
include "native/rotation.pxi"
include "native/limit.pxi"

# The control side: what is executed, and who executes it.
include "native/arena.pxi"
include "native/compile.pxi"
include "native/wholeparts.pxi"
include "native/table.pxi"
include "native/moves.pxi"
include "native/limits.pxi"
include "native/executor.pxi"

globals().update(MISS=MISS, SHORT=SHORT, RESPONSE=RESPONSE)
# Numbers that follow one in Python, for the test that compares them.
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
