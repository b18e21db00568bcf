"""The table: a snapshot compiled to wire-format answers. Plain data, immutable, shared by loops."""

from bisect import bisect_right
from collections.abc import Mapping, Set
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from rrdns.model.names import Name, Prefix, sort_key
from rrdns.model.rrtypes import NOERROR, RCODE_MNEMONICS, TYPE_MNEMONICS, type_label
from rrdns.model.shards import Shards
from rrdns.model.snapshot import Snapshot

if TYPE_CHECKING:
    from rrdns.features.dnssec.presigned_answers import PresignedAnswer

# Counters are numbered, so that an executor counts an answer with one addition to a list:
# (type label, RCODE) -> the first of four places, one for each protocol and family.
SLOTS = (("udp", "ipv4"), ("udp", "ipv6"), ("tcp", "ipv4"), ("tcp", "ipv6"))
TALLY_KEYS = tuple(
    (label, rcode) for label in (*TYPE_MNEMONICS.values(), "other") for rcode in RCODE_MNEMONICS
)
_TALLIES = {key: index * len(SLOTS) for index, key in enumerate(TALLY_KEYS)}
# The places of a type are together, in the order of the RCODEs.
_TALLIES_OF_A_TYPE = len(RCODE_MNEMONICS) * len(SLOTS)
_FIRST_TALLIES = {
    number.to_bytes(2, "big"): _TALLIES[mnemonic, NOERROR]
    for number, mnemonic in TYPE_MNEMONICS.items()
}
_FIRST_OF_OTHERS = _TALLIES["other", NOERROR]

# The bytes of a reply's header from the flags on, for each (RD, has an OPT): index RD + 2 * OPT.
Heads = tuple[bytes, bytes, bytes, bytes]


def tally(rrtype: int, rcode: int) -> int:
    """Return where the counters of answers with this QTYPE and RCODE begin.

    `rcode` may be the whole octet of a reply that ends in it.
    """
    return _TALLIES[type_label(rrtype), rcode & 15]


@dataclass(frozen=True, slots=True)
class Template:
    """An answer's records, shared by many names: offsets in `body` of pointers that move.

    `own` are pointers to names in the body, with the distance of each from the body's start;
    `apex` are pointers into the QNAME, to the zone's apex or a number of octets before it.
    """

    body: bytes
    own: tuple[tuple[int, int], ...]
    apex: tuple[tuple[int, int], ...]

    def at(self, name_octets: int, apex_octets: int) -> bytes:
        """Return the body for a QNAME and apex of these lengths on the wire."""
        if not self.own and not self.apex:
            return self.body
        moved = bytearray(self.body)
        body_start = 12 + name_octets + 4
        for offset, distance in self.own:
            moved[offset : offset + 2] = (0xC000 | body_start + distance).to_bytes(2, "big")
        apex = 0xC000 | 12 + name_octets - apex_octets
        for offset, before in self.apex:
            moved[offset : offset + 2] = (apex - before).to_bytes(2, "big")
        return bytes(moved)


@dataclass(frozen=True, slots=True)
class Entry:
    """One remembered answer.

    `tally` is where the counters of its own QTYPE begin; see `tally_of` for answers to several.
    `heads` are the reply's octets 2 to 11, `bodies` the octets after the question, a variant
    each. `rotor` numbers the counter that steps through them, -1 where nothing rotates. With a
    `template` or with `presigned`, that has the octets, and `bodies` is empty. `answer_counts` has the
    ANCOUNT of each body if they differ in it; it replaces the one in `heads`.
    """

    tally: int
    heads: Heads
    bodies: tuple[bytes, ...] = ()
    rotor: int = -1
    template: Template | None = None
    presigned: "PresignedAnswer | None" = None
    answer_counts: tuple[int, ...] = ()

    def head_of(self, head: int, variant: int) -> bytes:
        """Return `heads[head]` for one of the bodies."""
        octets = self.heads[head]
        if not self.answer_counts:
            return octets
        return octets[:4] + self.answer_counts[variant].to_bytes(2, "big") + octets[6:]

    def tally_of(self, rrtype: bytes) -> int:
        """Return where the counters of this answer to a QTYPE (2 octets) begin."""
        return _FIRST_TALLIES.get(rrtype, _FIRST_OF_OTHERS) + self.tally % _TALLIES_OF_A_TYPE


@dataclass(frozen=True, slots=True)
class Denial:
    """The answers to names that a signed zone does not have, with their proofs.

    `order` has the owners of the chain of NSEC records by `names.sort_key`. `nodes` are by the
    place in it of the owner before a name, and by the name's closest encloser: what its wildcard
    gives, or the one answer to all types.
    """

    order: tuple[bytes, ...]
    nodes: Mapping[tuple[int, Prefix], "Node"]

    def find(self, prefix: Prefix, encloser: Prefix) -> "Node | None":
        """Return what answers a name; None for a miss."""
        return self.nodes.get((bisect_right(self.order, sort_key(prefix)) - 1, encloser))


@dataclass(frozen=True, slots=True)
class Branch:
    """What is below an apex.

    `prefixes` are the names that exist. `nodes` has those of a profile; a zone's are in
    `Table.names`. `wildcards` has, by closest encloser, what is synthesized below it (None: the
    responder's business), `cuts` the delegations and redirections: names below them are misses.
    `nxdomain` answers the other names, or `denial` in a signed zone; where both are None they are
    misses too.
    """

    prefixes: Set[Prefix]
    nodes: Mapping[Prefix, "Node"]
    cuts: frozenset[Prefix]
    wildcards: Mapping[Prefix, "Node | None"]
    nxdomain: Entry | None
    denial: Denial | None = None


@dataclass(frozen=True, slots=True)
class Node:
    """What is known of one owner name: entries by QTYPE and QCLASS (4 octets).

    `nodata` answers the ordinary types without an entry; where it is None they are misses.
    An apex has a `branch`. With `is_above` another apex is below the name: so the name exists,
    and names below it that no table has are misses. `signed` is what queries with the DO bit get
    where that is something else (RFC 4035, section 3.1).
    """

    entries: Mapping[bytes, Entry]
    nodata: Entry | None
    branch: Branch | None = None
    is_above: bool = False
    signed: "Node | None" = None


# A name of a zone that the responder alone answers for.
UNKNOWN = Node({}, None, Branch(frozenset({b""}), {}, frozenset(), {}, None))
# Stands at a name that is no domain any more, although the blocks of the domains have it.
NO_DOMAIN = Node({}, None)


@dataclass(frozen=True, slots=True)
class Rotor:
    """What a counter steps through: a host, its record type, and who leads each variant.

    `marks` are the variants' places in the policy's sequence (see `rotation.continuation`).
    """

    host: Name
    rrtype: int
    leads: tuple[bytes, ...]
    marks: tuple[int, ...]


# Stands where a host has left: the numbers of the other rotors stay as they are.
NO_ROTOR = Rotor(b"", 0, (), ())


@dataclass(frozen=True, slots=True)
class Table:
    """A compiled snapshot. Tables share the parts that are equal, and tell them by identity.

    `names` has every name that one of our zones answers itself, and the domains that are newer than
    the blocks of `snapshot.domains`. `profiles` has what answers at the apex of a domain, by the
    profile's name. `refused` answers names outside of all of them. Entries point to `rotors` by
    number; `numbers` has the number of each host's rotor by (host, type).
    """

    generation: int
    snapshot: Snapshot
    names: Shards[Node]
    profiles: Mapping[str, Node]
    refused: Entry
    rotors: tuple[Rotor, ...] = ()
    numbers: Mapping[tuple[Name, int], int] = field(default_factory=dict)
