"""The answers to names that a signed zone does not have, with the proofs that they are not there.

Such an answer follows from two things: the gap in the chain of NSEC records where the name would
stand (RFC 4034, section 4.1.1), and its closest encloser, which may have a wildcard below it. So
the responder is asked for each pair of them: once, or for each type of the wildcard.
"""

from collections.abc import Callable, Iterator
from functools import partial

from rrdns.features.dnssec.model import Link, Signed
from rrdns.model.names import (
    MAX_LABEL_OCTETS,
    ROOT,
    WILDCARD,
    Prefix,
    is_below,
    labels,
    sort_key,
    suffix_offsets,
)
from rrdns.model.rrtypes import A
from rrdns.model.zones import Contents
from rrdns.table.table import Denial, Entry, Node
from rrdns.table.templates import is_cut_off, node_of, types_at

# Names that a zone with a longer chain does not have stay with the responder: to ask for all of its
# gaps would take seconds.
MOST_LINKS = 1000


def denial_of(
    contents: Contents, signed: Signed, ask: Callable[[Prefix, int], Entry | None]
) -> Denial | None:
    """Return the denials of a signed zone; None if it is too large.

    `ask` asks the responder for the answer to a missing name and a type; None for a miss.
    """
    if len(signed.links) > MOST_LINKS:
        return None
    nodes: dict[tuple[int, Prefix], Node] = {}
    for gap, link in enumerate(signed.links):
        for encloser in _enclosers(contents, link):
            prefix = _name_behind(link, encloser)
            is_there = prefix in contents.prefixes or signed.link_at(prefix) is not link
            node = None if is_there else _node(contents, encloser, partial(ask, prefix))
            if node is not None:
                nodes[gap, encloser] = node
    return Denial(tuple(sort_key(link.owner) for link in signed.links), nodes)


def _node(contents: Contents, encloser: Prefix, ask: Callable[[int], Entry | None]) -> Node | None:
    """Return what missing names below an encloser get, from its wildcard if it has one."""
    source = WILDCARD + encloser
    if source not in contents.prefixes:
        entry = ask(A)
        return None if entry is None else Node({}, entry)
    if source in contents.hosts or is_cut_off(contents, source):
        return None
    return node_of(types_at(contents, source), ask)


def _enclosers(contents: Contents, link: Link) -> Iterator[Prefix]:
    """Yield what may be the closest enclosers of names between a link's owner and the next."""
    above_next = (link.next[offset:] for offset in suffix_offsets(link.next + ROOT) if offset)
    at_or_above = (link.owner[offset:] for offset in suffix_offsets(link.owner + ROOT))
    for prefix in dict.fromkeys((*at_or_above, *above_next)):
        if (
            # Another apex of ours is not: what is below it is its own.
            prefix in contents.prefixes
            and prefix not in contents.redirections
            and not is_cut_off(contents, prefix)
        ):
            yield prefix


def _name_behind(link: Link, encloser: Prefix) -> Prefix:
    """Return the first name right below an encloser that may be behind a link's owner."""
    label = b""
    if link.owner != encloser and is_below(link.owner + ROOT, encloser + ROOT):
        label = labels(link.owner[: len(link.owner) - len(encloser)] + ROOT)[-1]
    # A longer label would be none: then the name is in another gap.
    label = (label + b"\0")[:MAX_LABEL_OCTETS]
    return bytes([len(label)]) + label + encloser
