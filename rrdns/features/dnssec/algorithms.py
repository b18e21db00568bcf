"""The algorithms of DNSSEC by their numbers, and those that zones are signed with (RFC 8624)."""

from typing import Final

ECDSAP256SHA256: Final = 13
ED25519: Final = 15
ALGORITHMS: Final = {"ecdsap256sha256": ECDSAP256SHA256, "ed25519": ED25519}
MNEMONICS: Final = {
    1: "RSAMD5",
    3: "DSA",
    5: "RSASHA1",
    6: "DSA-NSEC3-SHA1",
    7: "RSASHA1-NSEC3-SHA1",
    8: "RSASHA256",
    10: "RSASHA512",
    12: "ECC-GOST",
    ECDSAP256SHA256: "ECDSAP256SHA256",
    14: "ECDSAP384SHA384",
    ED25519: "ED25519",
    16: "ED448",
}
PRIVATE_OCTETS: Final = 32


def check_algorithm(number: int) -> None:
    """Raise ValueError, with what to do, for an algorithm that nothing is signed with here."""
    if number not in (ECDSAP256SHA256, ED25519):
        raise ValueError(refusal(number))


def refusal(number: int) -> str:
    """Return what to do about a key of another algorithm."""
    name = MNEMONICS.get(number, "an unknown one")
    return (
        f"algorithm {number} is not supported ({name}): let the old server replace this key by one"
        " of ECDSAP256SHA256 (13) or ED25519 (15) first, or go on signing"
    )
