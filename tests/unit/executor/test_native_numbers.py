"""Constants in the compiled executor must equal their Python counterparts."""

from support.stages.executors import require_native

from rrdns.dns.cookie import SECRET_BYTES
from rrdns.dns.options import EDE_NOT_AUTHORITATIVE
from rrdns.dns.query import HEADER_BYTES
from rrdns.executor import rate_limit as ratelimit
from rrdns.features.dnssec.presigned_answers import Kind
from rrdns.model.names import MAX_LABEL_BYTES, MAX_NAME_BYTES
from rrdns.model.presignatures import LAYOUT_BYTES
from rrdns.model.rrtypes import FIRST_META, LAST_META, TYPE_MNEMONICS
from rrdns.table.table import SLOTS


def test_numbers_in_c_match_python() -> None:
    require_native()
    from rrdns.executor._native import NUMBERS

    expected = {
        # Each record type with a mnemonic has its own counters, in a C array indexed by type
        # number.
        "TYPE_PLACES": max(TYPE_MNEMONICS) + 1,
        "SLOT_COUNT": len(SLOTS),
        "MAX_NAME": MAX_NAME_BYTES,
        "MAX_LABEL": MAX_LABEL_BYTES,
        "HEADER": HEADER_BYTES,
        "META": (FIRST_META, LAST_META),
        "STEPS": tuple(kind.value for kind in Kind if kind is not Kind.END),
        "LAYOUT": LAYOUT_BYTES,
        "PLACES": ratelimit.PLACES,
        "WINDOW_SECONDS": ratelimit.WINDOW_SECONDS,
        "SECRET": SECRET_BYTES,
        "EDE_NOT_AUTHORITATIVE": EDE_NOT_AUTHORITATIVE,
    }
    assert expected == NUMBERS
