"""The pure-Python executor: answers a packet from a table, or reports a miss.

This is the hot path, so it looks bytes up instead of parsing them. The QNAME ends at its first zero
byte, and the flags, counts and OPT around the question form a dict key. Whole replies are cached
for packets that recur with another ID. Misses are left to the responder; a hit must be byte for
byte the reply that the responder would give.
"""

from collections import Counter
from collections.abc import Mapping

from rrdns.dns.options import Transport
from rrdns.dns.query import HEADER_BYTES
from rrdns.executor.envelope import Plan, Planner
from rrdns.executor.rate_limit_keys import encloser_of
from rrdns.executor.rotation import Rotation
from rrdns.model.names import MAX_LABEL_BYTES, MAX_NAME_BYTES, Name, Prefix
from rrdns.model.rrtypes import CDNSKEY, CDS, CLASS_IN, DNSKEY, DS, META_TYPES, NSEC, RRSIG
from rrdns.model.zone_map import packed_zones
from rrdns.table.table import (
    NO_DOMAIN,
    SLOTS,
    TALLY_KEYS,
    Branch,
    Entry,
    NameEntries,
    Table,
    Template,
)

_MAX_MOVED = 4096
_MAX_KEPT = 8192
_MAX_KEPT_BYTES = 2048
_IN = CLASS_IN.to_bytes(2, "big")
# QTYPEs that need special handling, because they do not simply request one RRset.
_SPECIAL = frozenset(number.to_bytes(2, "big") for number in (DS, *META_TYPES))
# The DNSSEC record types, most of which are left to the responder.
_OF_SIGNING = frozenset(number.to_bytes(2, "big") for number in (RRSIG, NSEC, DNSKEY, CDS, CDNSKEY))
_NOBODY = bytes(4)
_Kept = tuple[tuple[bytes, ...], int, int]


class PythonExecutor:
    """Answers queries from the newest table; holds one thread's rotation state and counters.

    A slot is the index of a client's protocol and address family in `table.SLOTS`. Rotations begin
    at step `stagger`, so that several executors do not all begin with the same address.
    """

    def __init__(self, table: Table, stagger: int = 0) -> None:
        self.truncated = 0
        self._stagger = stagger
        self._counts = [0] * (len(TALLY_KEYS) * len(SLOTS))
        self._rotation = Rotation.none()
        self._planners = tuple(Planner(Transport(proto), table.snapshot) for proto, _ in SLOTS)
        self._plans = tuple(planner.common for planner in self._planners)
        # The reply cache for each slot. Query without its ID -> (reply without ID for each address
        # order, rotor number, counter index).
        self._reply_cache: tuple[dict[bytes, _Kept], ...] = tuple({} for _ in SLOTS)
        self._moved: dict[int, bytes] = {}
        self.adopt(table)

    # --- Updating the table and the clock -----------------------------------------------------

    def adopt(self, table: Table) -> None:
        """Switch to a new table; rotations resume at their current positions."""
        # Replace the rotation state in one assignment: other threads read it for the metrics.
        self._rotation = self._rotation.followed_by(table.rotors, table.numbers, self._stagger)
        self._turns = self._rotation.turns
        for planner in self._planners:
            planner.adopt(table.snapshot)
        self._moved.clear()
        for cache in self._reply_cache:
            cache.clear()
        self.table = table
        self._names = table.names.parts
        self._names_mask = table.names.mask
        self._domains = table.snapshot.domains
        self._presignatures = table.snapshot.presignatures
        # This executor does not read packed hosted zones: the responder answers their queries.
        self._packed = packed_zones(table.snapshot.zones)
        self._is_signed = bool(table.snapshot.signed)
        self._profiles = table.profiles

    def set_time(self, unix_now: float) -> None:
        """Set the Unix time used for DNS cookies."""
        for planner in self._planners:
            planner.set_time(unix_now)

    def allow_plans(self, count: int) -> None:
        """Allow `count` more queries with uncached EDNS options, which are slow to answer."""
        for planner in self._planners:
            planner.allowance = count

    @property
    def cookie_time(self) -> int:
        """The timestamp for new DNS cookies, in Unix seconds."""
        return self._planners[0].unix_now

    # --- Answering queries --------------------------------------------------------------------

    def execute(self, packet: bytes, slot: int, client: bytes = _NOBODY) -> bytes | None:
        """Return the precompiled reply to a packet, or None if the table has none."""
        cached = self._reply_cache[slot].get(packet[2:])
        if cached is not None:
            tails, rotor, counter = cached
            if rotor < 0:
                tail = tails[0]
            else:
                turn = self._turns[rotor]
                self._turns[rotor] = turn + 1
                tail = tails[turn % len(tails)]
            self._counts[counter + slot] += 1
            return packet[:2] + tail
        name_end = packet.find(0, HEADER_BYTES) + 1
        end = name_end + 4
        plan = self._plans[slot].get(packet[2:HEADER_BYTES] + packet[end:])
        is_common = plan is not None
        if plan is None:
            plan = self._planners[slot].make(packet, end, client)
            if plan is None:
                return None
        name = packet[HEADER_BYTES:name_end].lower()
        node = self._names[hash(name) & self._names_mask].get(name)
        if node is None:
            profile = self._domains.get(name)
            if profile is None or name in self._packed:
                return self._answer_without_node(packet, slot, plan, name, end)
            node = self._profiles[profile.name]
        if plan.dnssec_ok and node.signed is not None:
            node = node.signed
        entry = node.entries.get(packet[name_end:end])
        if entry is None:
            return self._no_data(packet, slot, plan, node, name, end)
        head = entry.heads[plan.head]
        if entry.rotor >= 0:
            turn = self._turns[entry.rotor]
            self._turns[entry.rotor] = turn + 1
            body = entry.bodies[turn % len(entry.bodies)]
            if entry.answer_counts:
                head = entry.head_of(plan.head, turn % len(entry.bodies))
        elif entry.bodies:
            body = entry.bodies[0]
        else:
            shared_body = self._shared_body(entry, name, len(name))
            if shared_body is None:
                return None
            body = shared_body
        reply = packet[:2] + head + packet[12:end] + body + plan.opt
        if len(reply) > plan.limit:
            return self._large(packet, slot, plan, entry, end)
        if is_common and packet[HEADER_BYTES:name_end] == name:
            self._keep(packet, slot, plan, entry, body, end)
        self._counts[entry.tally + slot] += 1
        return reply

    def _keep(
        self, packet: bytes, slot: int, plan: Plan, entry: Entry, body: bytes, end: int
    ) -> None:
        """Cache the complete replies to a packet, in case it recurs with another ID.

        Only called for lowercase names, so that resolvers that randomize case do not fill the
        cache.
        """
        bodies = entry.bodies if entry.rotor >= 0 else (body,)
        # The reply for another address order may be longer than the one just sent, and need
        # truncation.
        longest = max(map(len, bodies)) if entry.answer_counts else len(body)
        if len(bodies) * longest > _MAX_KEPT_BYTES or end + longest + len(plan.opt) > plan.limit:
            return
        question = packet[HEADER_BYTES:end]
        tails = tuple(
            entry.head_of(plan.head, number) + question + variant + plan.opt
            for number, variant in enumerate(bodies)
        )
        cache = self._reply_cache[slot]
        if len(cache) >= _MAX_KEPT:
            cache.clear()
        cache[packet[2:]] = (tails, entry.rotor, entry.tally)

    def _no_data(
        self, packet: bytes, slot: int, plan: Plan, node: NameEntries, name: Name, end: int
    ) -> bytes | None:
        """Answer for a name that exists, but has no records of the type."""
        if node is NO_DOMAIN:
            return self._answer_without_node(packet, slot, plan, name, end)
        type_and_class = packet[end - 4 : end]
        entry = None if self._is_of_signing(type_and_class) else _nodata(node, type_and_class)
        if entry is None:
            return None
        body = entry.bodies[0] if entry.bodies else self._shared_body(entry, name, len(name))
        return self._shared(packet, slot, plan, entry, body, end)

    def _answer_without_node(
        self, packet: bytes, slot: int, plan: Plan, name: Name, end: int
    ) -> bytes | None:
        """Answer a name that has no node, using its enclosing apex: wildcard, NXDOMAIN, REFUSED."""
        type_and_class = packet[end - 4 : end]
        if type_and_class[2:] != _IN or type_and_class[:2] in _SPECIAL:
            return None
        if self._is_of_signing(type_and_class):
            return None
        located = self._entry_without_node(name, type_and_class, plan)
        if located is None:
            return None
        entry, apex_bytes = located
        body = self._shared_body(entry, name, apex_bytes)
        return self._shared(packet, slot, plan, entry, body, end)

    def _is_of_signing(self, type_and_class: bytes) -> bool:
        """Return whether this is a DNSSEC type that the table may lack although it exists."""
        return self._is_signed and type_and_class[:2] in _OF_SIGNING

    def _shared(
        self, packet: bytes, slot: int, plan: Plan, entry: Entry, body: bytes | None, end: int
    ) -> bytes | None:
        """Build a reply from an entry that serves several QTYPEs; count it as the query's type."""
        if body is None:
            return None
        opt = self._opt(plan, entry)
        reply = packet[:2] + entry.heads[plan.head] + packet[12:end] + body + opt
        if len(reply) > plan.limit:
            return self._large(packet, slot, plan, entry, end)
        self._counts[entry.tally_of(packet[end - 4 : end - 2]) + slot] += 1
        return reply

    def _entry_without_node(
        self, name: Name, type_and_class: bytes, plan: Plan
    ) -> tuple[Entry, int] | None:
        if len(name) > MAX_NAME_BYTES or name in self._packed:
            return None
        # The caller already looked up the full name, so start at its parent. The loop also rejects
        # a name that was cut at a zero byte inside a label, or that contains a compression pointer.
        offset, size_bytes = 0, len(name)
        while offset < size_bytes and (length := name[offset]) <= MAX_LABEL_BYTES:
            entry: Entry | None = None
            if length:
                offset += 1 + length
                apex = name[offset:]
                node = self._names[hash(apex) & self._names_mask].get(apex)
                if node is None and (profile := self._domains.get(apex)) is not None:
                    node = self._profiles[profile.name]
                if apex in self._packed or (node is not None and node.is_above):
                    return None
                if node is not None and plan.dnssec_ok and node.signed is not None:
                    node = node.signed
                if node is None or node.branch is None:
                    continue
                entry = _in_branch(node.branch, name[:offset], type_and_class)
            else:
                entry = self.table.refused
            # An answer that is not a template is valid only for its own name, so leave this query
            # to the responder.
            return None if entry is None or entry.bodies else (entry, size_bytes - offset)
        return None

    def _shared_body(self, entry: Entry, name: Name, apex_bytes: int) -> bytes | None:
        """Fill in a templated or presigned answer; None if the domain has no signatures yet."""
        if entry.template is not None:
            return self._moved_body(entry.template, len(name), apex_bytes)
        apex, presigned = name[len(name) - apex_bytes :], entry.presigned
        presignature = self._presignatures.get(apex)
        return (
            None
            if presignature is None or presigned is None
            else presigned.at(len(name), apex, presignature)
        )

    def _moved_body(self, template: Template, name_bytes: int, apex_bytes: int) -> bytes:
        # id() is a safe key: the cache is cleared whenever the table and its templates are
        # replaced.
        key = id(template) << 16 | name_bytes << 8 | apex_bytes
        body = self._moved.get(key)
        if body is None:
            if len(self._moved) >= _MAX_MOVED:
                self._moved.clear()
            body = self._moved[key] = template.at(name_bytes, apex_bytes)
        return body

    def _opt(self, plan: Plan, entry: Entry) -> bytes:
        return plan.refused_opt if entry is self.table.refused else plan.opt

    def _large(self, packet: bytes, slot: int, plan: Plan, entry: Entry, end: int) -> bytes | None:
        """Truncate a reply that is too large for its transport."""
        opt = self._opt(plan, entry)
        head = entry.heads[plan.head]
        flags = bytes([head[0] | 0x02, head[1]])
        counts = head[2:4] + bytes(4) + (b"\0\1" if opt else b"\0\0")
        self.truncated += 1
        self._counts[entry.tally_of(packet[end - 4 : end - 2]) + slot] += 1
        return packet[:2] + flags + counts + packet[12:end] + opt

    def turn(self, host: Name, rrtype: int) -> int:
        """Return and advance a host's rotation step, for answers that the responder builds."""
        return self._rotation.turn(host, rrtype)

    # --- Counters for the metrics -------------------------------------------------------------

    def answered(self) -> Mapping[tuple[str, int, int], int]:
        """Return the counts of answers from the table, by (QTYPE label, RCODE, transport)."""
        return {
            (label, rcode, slot): count
            for index, (label, rcode) in enumerate(TALLY_KEYS)
            for slot in range(len(SLOTS))
            if (count := self._counts[index * len(SLOTS) + slot])
        }

    def leads(self) -> Counter[tuple[Name, bytes]]:
        """Return how often each (host, packed address) was listed first since the start."""
        return self._rotation.leads()


def _in_branch(branch: Branch, prefix: Prefix, type_and_class: bytes) -> Entry | None:
    """Find the entry for a name below an apex (RFC 4592, section 3.3.1)."""
    node = branch.nodes.get(prefix)
    if node is not None:
        return node.entries.get(type_and_class) or _nodata(node, type_and_class)
    if not branch.wildcards and not branch.cuts and branch.denial is None:
        return branch.nxdomain
    encloser = encloser_of(branch, prefix)
    if encloser is None:
        return None
    if branch.denial is not None:
        node = branch.denial.find(prefix, encloser)
    elif encloser in branch.wildcards:
        node = branch.wildcards[encloser]
    else:
        return branch.nxdomain
    if node is None:
        return None
    return node.entries.get(type_and_class) or _nodata(node, type_and_class)


def _nodata(node: NameEntries, type_and_class: bytes) -> Entry | None:
    if type_and_class[2:] != _IN or type_and_class[:2] in _SPECIAL:
        return None
    return node.nodata
