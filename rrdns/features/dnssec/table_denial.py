"""Precompiles the answers, with NSEC proofs, for names that do not exist in a signed zone.

Such an answer depends on the gap in the NSEC chain that covers the name (RFC 4034, section 4.1.1),
and on its closest encloser, which may have a wildcard. The responder is queried once for each pair
of gap and encloser. If the encloser has a wildcard, it is queried once for each of the wildcard's
types.
"""

from collections.abc import Callable, Iterator
from functools import partial

from rrdns.features.dnssec.model import Link, Signed
from rrdns.model.names import (
    MAX_LABEL_BYTES,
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
from rrdns.table.table import Denial, Entry, NameEntries
from rrdns.table.templates import is_cut_off, node_of, types_at

# For zones with a longer NSEC chain, the responder answers nonexistent names at query time:
# precompiling every gap would take seconds.
MAX_LINKS = 1000


def denial_of(
    contents: Contents, signed: Signed, ask: Callable[[Prefix, int], Entry | None]
) -> Denial | None:
    """Return the precompiled denials of a signed zone; None if it is too large.

    `ask` returns the table entry for a nonexistent name and a type, or None if it cannot be
    compiled.
    """
    if len(signed.links) > MAX_LINKS:
        return None
    nodes: dict[tuple[int, Prefix], NameEntries] = {}
    for gap, link in enumerate(signed.links):
        for encloser in _enclosers(contents, link):
            prefix = _name_behind(link, encloser)
            is_there = prefix in contents.prefixes or signed.link_at(prefix) is not link
            node = None if is_there else _node(contents, encloser, partial(ask, prefix))
            if node is not None:
                nodes[gap, encloser] = node
    return Denial(tuple(sort_key(link.owner) for link in signed.links), nodes)


def _node(
    contents: Contents, encloser: Prefix, ask: Callable[[int], Entry | None]
) -> NameEntries | None:
    """Return the precompiled answers (NXDOMAIN or wildcard) for names below a closest encloser."""
    source = WILDCARD + encloser
    if source not in contents.prefixes:
        entry = ask(A)
        return None if entry is None else NameEntries({}, entry)
    if source in contents.hosts or is_cut_off(contents, source):
        return None
    return node_of(types_at(contents, source), ask)


def _enclosers(contents: Contents, link: Link) -> Iterator[Prefix]:
    """Yield the possible closest enclosers of names between an NSEC owner and the next name."""
    above_next = (link.next[offset:] for offset in suffix_offsets(link.next + ROOT) if offset)
    at_or_above = (link.owner[offset:] for offset in suffix_offsets(link.owner + ROOT))
    for prefix in dict.fromkeys((*at_or_above, *above_next)):
        if (
            # Requiring a name of this zone skips a child zone's apex: the child answers below it.
            prefix in contents.prefixes
            and prefix not in contents.redirections
            and not is_cut_off(contents, prefix)
        ):
            yield prefix


def _name_behind(link: Link, encloser: Prefix) -> Prefix:
    """Return the first name directly below a closest encloser that sorts after an NSEC owner."""
    label = b""
    if link.owner != encloser and is_below(link.owner + ROOT, encloser + ROOT):
        label = labels(link.owner[: len(link.owner) - len(encloser)] + ROOT)[-1]
    # A label of maximum length cannot be extended. The result is then an existing name, which the
    # caller skips.
    label = (label + b"\0")[:MAX_LABEL_BYTES]
    return bytes([len(label)]) + label + encloser
