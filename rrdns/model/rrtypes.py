"""Numbers and mnemonics of resource-record types and RCODEs (IANA's DNS parameters)."""

from typing import Final

TYPE_NUMBERS: Final = {
    "A": 1, "NS": 2, "CNAME": 5, "SOA": 6, "PTR": 12, "HINFO": 13, "MX": 15, "TXT": 16,
    "RP": 17, "AFSDB": 18, "KEY": 25, "AAAA": 28, "LOC": 29, "SRV": 33, "NAPTR": 35, "CERT": 37,
    "DNAME": 39, "OPT": 41, "APL": 42, "DS": 43, "SSHFP": 44, "RRSIG": 46, "NSEC": 47,
    "DNSKEY": 48, "NSEC3": 50, "NSEC3PARAM": 51, "TLSA": 52, "SMIMEA": 53, "CDS": 59,
    "CDNSKEY": 60, "OPENPGPKEY": 61, "CSYNC": 62, "ZONEMD": 63, "SVCB": 64, "HTTPS": 65,
    "SPF": 99, "EUI48": 108, "EUI64": 109, "TKEY": 249, "TSIG": 250, "IXFR": 251, "AXFR": 252,
    "MAILB": 253, "MAILA": 254, "ANY": 255, "URI": 256, "CAA": 257,
}  # fmt: skip
TYPE_MNEMONICS: Final = {number: mnemonic for mnemonic, number in TYPE_NUMBERS.items()}
# Adds rare types that imported zones may contain; these get no metric label of their own.
_ALL_NUMBERS: Final = {
    **TYPE_NUMBERS,
    "MD": 3, "MF": 4, "MB": 7, "MG": 8, "MR": 9, "NULL": 10, "WKS": 11, "MINFO": 14, "X25": 19,
    "ISDN": 20, "RT": 21, "NSAP": 22, "NSAP-PTR": 23, "SIG": 24, "PX": 26, "GPOS": 27, "NXT": 30,
    "EID": 31, "NIMLOC": 32, "ATMA": 34, "KX": 36, "A6": 38, "SINK": 40, "IPSECKEY": 45,
    "DHCID": 49, "HIP": 55, "NINFO": 56, "RKEY": 57, "TALINK": 58, "DSYNC": 66, "HHIT": 67,
    "BRID": 68, "UINFO": 100, "UID": 101, "GID": 102, "UNSPEC": 103, "NID": 104, "L32": 105,
    "L64": 106, "LP": 107, "NXNAME": 128, "AVC": 258, "DOA": 259, "AMTRELAY": 260,
    "RESINFO": 261, "WALLET": 262, "CLA": 263, "IPN": 264, "TA": 32768, "DLV": 32769,
}  # fmt: skip
_ALL_MNEMONICS: Final = {number: mnemonic for mnemonic, number in _ALL_NUMBERS.items()}

A: Final = 1
NS: Final = 2
CNAME: Final = 5
SOA: Final = 6
PTR: Final = 12
MX: Final = 15
TXT: Final = 16
AAAA: Final = 28
DNAME: Final = 39
OPT: Final = 41
DS: Final = 43
RRSIG: Final = 46
NSEC: Final = 47
DNSKEY: Final = 48
TLSA: Final = 52
CDS: Final = 59
CDNSKEY: Final = 60
ZONEMD: Final = 63
NXNAME: Final = 128
TKEY: Final = 249
TSIG: Final = 250
IXFR: Final = 251
AXFR: Final = 252
MAILB: Final = 253
MAILA: Final = 254
ANY: Final = 255

FIRST_META: Final = 128
LAST_META: Final = 255
# Meta-types and QTYPEs such as OPT, AXFR and ANY, which no zone can store (RFC 6895, 3.1).
META_TYPES: Final = frozenset({0, OPT, *range(FIRST_META, LAST_META + 1)})
# A name may have at most one record of each of these types.
SINGLE_TYPES: Final = frozenset({CNAME, SOA, DNAME})
# The types that a zone signer generates: RRSIG, NSEC, NSEC3 and NSEC3PARAM.
SIGNING_TYPES: Final = frozenset({RRSIG, 47, 50, 51})
# Vendor-specific pseudo-types. Their servers synthesize answers from them, and they never appear on
# the wire.
SPECIAL_TYPES: Final = frozenset(
    {"ALIAS", "ANAME", "LUA", "URLFWD", "URL", "URL301", "FRAME", "MXE", "WINS", "WINSR"}
    | {"HTTPRED", "WR", "MBOXFW", "CURL", "NETLIFY"}
)
# Type -> (offset of the first name in RDATA, number of consecutive names), for the old types whose
# names may be compressed in messages (RFC 3597, section 4). NAPTR is handled separately.
NAMES_IN_RDATA: Final = {
    2: (0, 1),  # NS record: the name server
    3: (0, 1),  # MD record: the mail destination
    4: (0, 1),  # MF record: the mail forwarder
    5: (0, 1),  # CNAME record: the canonical name
    6: (0, 2),  # SOA record: the primary server and contact mailbox
    7: (0, 1),  # MB record: the mailbox host
    8: (0, 1),  # MG record: the mail group member
    9: (0, 1),  # MR record: the renamed mailbox
    12: (0, 1),  # PTR record: the target name
    14: (0, 2),  # MINFO record: the responsible mailbox and error mailbox
    15: (2, 1),  # MX record: the mail host, after the preference
    17: (0, 2),  # RP record: the contact mailbox and TXT owner
    18: (2, 1),  # AFSDB record: the server, after the subtype
    21: (2, 1),  # RT record: the intermediate host, after the preference
    26: (2, 2),  # PX record: the RFC 822 and X.400 domains, after the preference
    33: (6, 1),  # SRV record: the target, after priority, weight and port
    36: (2, 1),  # KX record: the key exchanger, after the preference
    39: (0, 1),  # DNAME record: the target name
}

CLASS_IN: Final = 1
CLASS_CH: Final = 3

NOERROR: Final = 0
FORMERR: Final = 1
SERVFAIL: Final = 2
NXDOMAIN: Final = 3
NOTIMP: Final = 4
REFUSED: Final = 5
YXDOMAIN: Final = 6
NOTAUTH: Final = 9
BADVERS: Final = 16

RCODE_MNEMONICS: Final = {
    NOERROR: "NOERROR", FORMERR: "FORMERR", SERVFAIL: "SERVFAIL", NXDOMAIN: "NXDOMAIN",
    NOTIMP: "NOTIMP", REFUSED: "REFUSED",
    YXDOMAIN: "YXDOMAIN", NOTAUTH: "NOTAUTH", BADVERS: "BADVERS",
}  # fmt: skip
# The types whose RDATA ends with the name of a host, and the offset of that name.
TARGET_OFFSETS: Final = {CNAME: 0, NS: 0, MX: 2, TYPE_NUMBERS["SRV"]: 6}


def type_label(number: int) -> str:
    """Return the mnemonic of a type, or ``other``: metrics need a bounded set of labels."""
    return TYPE_MNEMONICS.get(number, "other")


def type_text(number: int) -> str:
    """Return the mnemonic of a type, or its generic form ``TYPE65280`` (RFC 3597, section 5)."""
    return _ALL_MNEMONICS.get(number) or f"TYPE{number}"


def type_number(text: str) -> int:
    """Return the number of a type's mnemonic or generic form, in any case.

    Raises ValueError for anything else.
    """
    upper = text.upper()
    if upper in _ALL_NUMBERS:
        return _ALL_NUMBERS[upper]
    digits = upper.removeprefix("TYPE")
    if digits != upper and digits.isascii() and digits.isdigit() and int(digits) <= 0xFFFF:
        return int(digits)
    raise ValueError(f"{text!r} is not a record type")
