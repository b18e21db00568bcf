"""Key export: the files and instructions for moving a signed zone to BIND, Knot or PowerDNS.

All three read BIND's key files. Only PowerDNS treats a lone key with flags 257 as a combined
signing key (CSK); BIND and Knot must be configured for that.
"""

import shlex
from collections.abc import Sequence

from rrdns.features.dnssec.algorithms import ECDSAP256SHA256, MNEMONICS
from rrdns.features.dnssec.keys import Key
from rrdns.features.dnssec.timestamps import stamp
from rrdns.model.names import to_text
from rrdns.model.texts import escaped

_BITS = 256


def state_text(key: Key, now: int, *, is_single: bool) -> str:
    """Return the .state file that makes BIND keep using a key instead of generating one.

    `is_single` means that the zone has no ZSK, so this key signs all its records.
    """
    signs_keys, signs_rest = key.is_entry_point, is_single or not key.is_entry_point
    since, at = key.timing.activate or now, stamp(now)
    lines = [
        f"; This is the state of key {key.tag}, for {to_text(key.owner)}",
        f"Algorithm: {key.algorithm}",
        f"Length: {_BITS}",
        "Lifetime: 0",
        f"KSK: {'yes' if signs_keys else 'no'}",
        f"ZSK: {'yes' if signs_rest else 'no'}",
        f"Generated: {stamp(key.timing.created or since)}",
        f"Published: {stamp(key.timing.publish or since)}",
        f"Active: {stamp(since)}",
    ]
    kinds = ["DNSKEY", *["ZRRSIG"] * signs_rest, *["KRRSIG", "DS"] * signs_keys]
    lines += [f"{kind}Change: {at}" for kind in kinds]
    lines += [f"{kind}State: omnipresent" for kind in kinds]
    return "\n".join([*lines, "GoalState: omnipresent"]) + "\n"


def have_no_zsk(keys: Sequence[Key]) -> bool:
    """Return whether each key of a zone signs everything (CSK)."""
    return all(key.is_entry_point for key in keys)


def steps(zone: str, directory: str, keys: Sequence[Key]) -> dict[str, list[str]]:
    """Return import instructions by name server product; `zone` has no trailing dot."""
    algorithm = MNEMONICS[keys[0].algorithm].lower()
    files = [f"{directory}/{key.file_stem}" for key in keys]
    are_single = have_no_zsk(keys)
    knot = [shlex.join(["keymgr", zone, "import-bind", f"{file}.key"]) for file in files]
    if are_single:
        knot += [f"keymgr {shlex.quote(zone)} set {key.tag} ksk=yes zsk=yes" for key in keys]
    single = " and single-type-signing: on" if are_single else ""
    kinds = {key.file_stem: "ksk" if key.is_entry_point else "zsk" for key in keys}
    policy = f"a dnssec-policy with an unlimited {algorithm} key, such as the policy `default`"
    if len(keys) > 1 or keys[0].algorithm != ECDSAP256SHA256:
        # BIND's default policy has one ECDSA P-256 key, and would replace any other keys.
        each = "".join(
            f" {'csk' if are_single else kind} lifetime unlimited algorithm {algorithm};"
            for kind in kinds.values()
        )
        policy = f"a dnssec-policy with keys {{{each} }};"
    return {
        "BIND": [
            f"# copy to the zone's key-directory, and let BIND read: {escaped(directory)}/K*",
            f"# in named.conf: {policy}",
        ],
        "Knot": [*knot, f"# in its policy: algorithm: {algorithm}{single}"],
        "PowerDNS": [
            shlex.join(["pdnsutil", "import-zone-key", zone, f"{directory}/{stem}.private"])
            + f" {kind} active published"
            for stem, kind in kinds.items()
        ],
    }
