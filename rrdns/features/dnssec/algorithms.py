"""DNSSEC algorithm numbers and mnemonics, and the two that rrdns signs with (RFC 8624)."""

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
PRIVATE_BYTES: Final = 32


def check_algorithm(number: int) -> None:
    """Raise ValueError, with advice for the operator, if rrdns cannot sign with an algorithm."""
    if number not in (ECDSAP256SHA256, ED25519):
        raise ValueError(refusal(number))


def refusal(number: int) -> str:
    """Return the error message for a key with an unsupported algorithm."""
    name = MNEMONICS.get(number, "an unknown one")
    return (
        f"algorithm {number} is not supported ({name}): roll the key over to ECDSAP256SHA256 (13)"
        " or ED25519 (15) on the old server first, or keep signing there"
    )
