"""Encodes every address order of a host's answer from a few sample replies of the responder.

Such an answer has one record per address, and normally the records differ only in the address at
their end. If the samples confirm this, the other orders are built by rearranging the bytes.
Otherwise the responder is queried for every order.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from rrdns.model.snapshot import HostAnswer
from rrdns.table.table import Entry
from rrdns.table.templates import heads_of

Variant = tuple[bytes, ...]


def bodies_of(
    variants: Sequence[Variant], say: Callable[[int], bytes], samples: int
) -> tuple[bytes, ...]:
    """Return the encoded records of each address order; equal orders share one bytes object.

    `say` returns the responder's encoded records at a rotation step. `samples` is the number of
    steps to query before deriving the others.
    """
    steps = {variant: step for step, variant in enumerate(variants)}
    sampled: dict[Variant, bytes] = {}
    if len(steps) > samples:
        count = len(variants)
        for step in ((2 * sample + 1) * count // (2 * samples) for sample in range(samples)):
            sampled[variants[step]] = say(step)
        start = _start_of_each(sampled)
        if start is not None:
            encoded = {variant: start + start.join(variant) for variant in steps}
            return tuple(map(encoded.__getitem__, variants))
    encoded = {variant: sampled.get(variant) or say(step) for variant, step in steps.items()}
    return tuple(map(encoded.__getitem__, variants))


def turned_entry(entry: Entry | None, had: HostAnswer | None, has: HostAnswer) -> Entry | None:
    """Patch a host's table entry from its old addresses (`had`) to its new ones (`has`).

    Returns None if the entry cannot be patched and must be compiled with the responder.
    """
    if entry is None or had is None or not (had.variants and has.variants):
        return None
    start = _start_of_each({had.variants[0]: entry.bodies[0]})
    if start is None or had.selection.host is not has.selection.host:
        return None
    encoded = {variant: start + start.join(variant) for variant in has.variants}
    head, count = entry.heads[0], len(has.variants[0])
    heads = heads_of(b"\0\0" + head[:4] + count.to_bytes(2, "big") + head[6:])
    bodies = tuple(map(encoded.__getitem__, has.variants))
    return replace(entry, heads=heads, bodies=bodies, answer_counts=answer_counts(has.variants))


def answer_counts(variants: Sequence[Variant], signatures: int = 0) -> tuple[int, ...]:
    """Return the ANCOUNT of each variant, or an empty tuple if it is the same for all."""
    counts = tuple(len(variant) + signatures for variant in variants)
    return counts if len(set(counts)) > 1 else ()


def _start_of_each(sampled: Mapping[Variant, bytes]) -> bytes | None:
    """Return the bytes that precede the address in every sampled record; None if they vary."""
    variant, body = next(iter(sampled.items()))
    start = body[: len(body) // len(variant) - len(variant[0])]
    alike = all(body == start + start.join(variant) for variant, body in sampled.items())
    return start if alike else None


def signed_bodies(
    variants: Sequence[Variant],
    bodies: Sequence[bytes],
    say: Callable[[int], bytes],
    sign: Callable[[Variant], tuple[bytes, ...]],
) -> tuple[bytes, ...]:
    """Return the encoded records of each address order, followed by their RRSIG records.

    `bodies` are the records without signatures. `say` returns the responder's signed records at a
    rotation step. `sign` returns the RRSIG RDATA for a set of addresses, whatever their order.
    """
    steps = {frozenset(variant): step for step, variant in enumerate(variants)}
    first = next(iter(steps.values()))
    start = _start_of_signatures(say(first), bodies[first], sign(variants[first]))
    if start is None:
        return tuple(say(step) for step in range(len(variants)))
    behind = {
        addresses: start + start.join(sign(variants[step])) for addresses, step in steps.items()
    }
    encoded = {
        variant: body + behind[frozenset(variant)]
        for variant, body in zip(variants, bodies, strict=True)
    }
    return tuple(map(encoded.__getitem__, variants))


def _start_of_signatures(signed: bytes, records: bytes, rdatas: tuple[bytes, ...]) -> bytes | None:
    """Return the bytes that precede the RDATA in every RRSIG record; None if they vary."""
    behind = signed[len(records) :]
    start = behind[: len(behind) // len(rdatas) - len(rdatas[0])]
    return start if signed == records + start + start.join(rdatas) else None
