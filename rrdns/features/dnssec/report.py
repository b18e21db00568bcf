"""Reports on signed zones: their keys, their DS, and the next step."""

import base64
from collections.abc import Sequence
from dataclasses import asdict
from typing import Any

from rrdns.features.dnssec.evidence import HELD
from rrdns.features.dnssec.keys import Key
from rrdns.features.dnssec.records import DIGESTS, ds_rdata, wanted_at_parent
from rrdns.features.dnssec.rollover import Parent, Phase, compare, next_step, parent_step, phase
from rrdns.features.dnssec.signed_zone_list import holder_text
from rrdns.features.dnssec.zones import Holder
from rrdns.model.names import Name


def describe(
    holder: Holder, keys: Sequence[Key], expires: int, parent: Parent | None, now: int
) -> dict[str, Any]:
    """Return the report on a zone or profile as an object for JSON; times are unix seconds."""
    step, at = next_step(keys, now)
    apex = None if isinstance(holder, str) else holder
    state = compare(apex or b"", keys, parent)
    if apex is not None and phase(keys, now) is Phase.SIGNED:
        step = parent_step(state, keys, now) or step
    return {
        "zone": holder_text(holder),
        "state": str(phase(keys, now)),
        "expires": expires,
        "parent": {"state": str(state), "at": None if parent is None else parent.at},
        "next": {"text": step, "at": at},
        "trouble": None,
        "keys": [_key(key, now) for key in keys],
        "records": {} if apex is None else records(apex, keys, now),
    }


def offered(keys: Sequence[Key], now: int) -> Sequence[Key]:
    """Return the keys whose DS is to be submitted to the parent."""
    active = [key for key in keys if key.is_entry_point and key.is_active(now)]
    # A first key may be rolled while its CDS waits for a name server, which may lack the new one.
    held = [key for key in active if key.timing.sync_publish == HELD]
    old = [key for key in held if key.timing.sync_delete is not None]
    # The successor of a lost key is not in CDS yet, while the key before them has already left it.
    staying = [key for key in active if (key.timing.sync_delete or HELD) > now]
    return wanted_at_parent(keys, now) or old or staying or active


def records(apex: Name, keys: Sequence[Key], now: int) -> dict[str, list[str]]:
    """Return the DS records (by digest type) and the DNSKEY to submit to the parent, as text."""
    wanted = offered(keys, now)
    found = {
        name: [_ds_text(ds_rdata(apex, key, digest)) for key in wanted]
        for name, digest in DIGESTS.items()
    }
    return found | {"dnskey": [_dnskey_text(key) for key in wanted]}


def _ds_text(rdata: bytes) -> str:
    return f"{int.from_bytes(rdata[:2], 'big')} {rdata[2]} {rdata[3]} {rdata[4:].hex()}"


def _dnskey_text(key: Key) -> str:
    return f"{key.flags} 3 {key.algorithm} {base64.b64encode(key.dnskey[4:]).decode()}"


def times_of(key: Key) -> dict[str, int]:
    """Return the times that a key has, by their names in `Timing`."""
    return {name: time for name, time in asdict(key.timing).items() if time is not None}


def _key(key: Key, now: int) -> dict[str, Any]:
    return {
        "tag": key.tag,
        "algorithm": key.algorithm,
        "flags": key.flags,
        "published": key.is_published(now),
        "active": key.is_active(now),
        "times": times_of(key),
    }
