"""Describes changes of signed zones and their keys, for the log and for `rrdns reload`."""

from collections.abc import Iterator, Mapping

from rrdns.features.dnssec.model import Signed
from rrdns.features.dnssec.signed_zone_list import holder_text
from rrdns.features.dnssec.signer import Signer
from rrdns.features.dnssec.zones import Holder
from rrdns.model.abridged import abridged
from rrdns.model.names import Name
from rrdns.model.snapshot import Snapshot

_SHOWN = 5


def key_changes(old: Mapping[Holder, Signed], new: Mapping[Holder, Signed]) -> Iterator[str]:
    """Yield up to three log lines: zones newly signed, with changed keys, and no longer signed."""
    if old is new:
        return
    before, now = _tags(old), _tags(new)
    kinds = {
        "signed": [f"{name} (key {now[name]})" for name in now if name not in before],
        "with other keys": [
            f"{name} (key {now[name]}, previously {before[name]})"
            for name in now
            if before.get(name, now[name]) != now[name]
        ],
        "no longer signed": [name for name in before if name not in now],
    }
    for kind, names in kinds.items():
        if names:
            yield f"dnssec: {kind}: {abridged(names, _SHOWN)}"


def has_lost_its_key(name: Name, old: Snapshot, new: Snapshot) -> bool:
    """Return whether a zone or domain was signed and keeps none of its keys in the new snapshot.

    Its answers are then bogus for as long as the parent publishes the old DS.
    """
    before = _dnskeys(name, old)
    return bool(before) and before.isdisjoint(_dnskeys(name, new))


def _dnskeys(name: Name, snapshot: Snapshot) -> frozenset[bytes]:
    domain = None if name in snapshot.zones else snapshot.domains.get(name)
    signed = snapshot.signed.get(name if domain is None else domain.name)
    if signed is None or not isinstance(signed.signer, Signer):
        return frozenset()
    return frozenset(key.dnskey for key in signed.signer.terms.keys)


def _tags(signed: Mapping[Holder, Signed]) -> dict[str, str]:
    """Return the key tags by zone or profile name, omitting domains that use a profile's keys."""
    of_profiles = {each.signer for holder, each in signed.items() if isinstance(holder, str)}
    return {
        holder_text(holder): ", ".join(str(key.tag) for key in each.signer.terms.keys)
        for holder, each in signed.items()
        if isinstance(each.signer, Signer)
        and (isinstance(holder, str) or each.signer not in of_profiles)
    }
