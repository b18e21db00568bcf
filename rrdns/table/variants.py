"""The orders of an answer's addresses: the responder gives a few, the others are made from them.

An answer with a host's addresses is a record for each, and the records differ in the address that
they end in. Where samples show that, any other order is the same octets moved about; where they do
not, the responder is asked for every order.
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
    """Return the octets of each variant's records; equal variants have the same object.

    `say` returns what the responder says at a step; `samples` is how many steps are asked for.
    """
    steps = {variant: step for step, variant in enumerate(variants)}
    asked: dict[Variant, bytes] = {}
    if len(steps) > samples:
        count = len(variants)
        for step in ((2 * sample + 1) * count // (2 * samples) for sample in range(samples)):
            asked[variants[step]] = say(step)
        start = _start_of_each(asked)
        if start is not None:
            made = {variant: start + start.join(variant) for variant in steps}
            return tuple(map(made.__getitem__, variants))
    made = {variant: asked.get(variant) or say(step) for variant, step in steps.items()}
    return tuple(map(made.__getitem__, variants))


def turned_entry(entry: Entry | None, had: HostAnswer | None, has: HostAnswer) -> Entry | None:
    """Return a host's entry with other addresses than it had; None if only the responder knows it.

    Only the addresses differ, and how many there are.
    """
    if entry is None or had is None or not (had.variants and has.variants):
        return None
    start = _start_of_each({had.variants[0]: entry.bodies[0]})
    if start is None or had.selection.host is not has.selection.host:
        return None
    made = {variant: start + start.join(variant) for variant in has.variants}
    head, count = entry.heads[0], len(has.variants[0])
    heads = heads_of(b"\0\0" + head[:4] + count.to_bytes(2, "big") + head[6:])
    bodies = tuple(map(made.__getitem__, has.variants))
    return replace(entry, heads=heads, bodies=bodies, answer_counts=answer_counts(has.variants))


def answer_counts(variants: Sequence[Variant], signatures: int = 0) -> tuple[int, ...]:
    """Return the ANCOUNT of each variant, or nothing if it is the same for all."""
    counts = tuple(len(variant) + signatures for variant in variants)
    return counts if len(set(counts)) > 1 else ()


def _start_of_each(asked: Mapping[Variant, bytes]) -> bytes | None:
    """Return what is before the address in every record of these bodies, if it is the same."""
    variant, body = next(iter(asked.items()))
    start = body[: len(body) // len(variant) - len(variant[0])]
    alike = all(body == start + start.join(variant) for variant, body in asked.items())
    return start if alike else None


def signed_bodies(
    variants: Sequence[Variant],
    bodies: Sequence[bytes],
    say: Callable[[int], bytes],
    sign: Callable[[Variant], tuple[bytes, ...]],
) -> tuple[bytes, ...]:
    """Return the octets of each variant's records with the signatures of their set behind them.

    `bodies` are the records alone. `say` returns what the responder says with signatures at a step;
    `sign` the RDATA of the signatures that cover a set, whatever its order.
    """
    steps = {frozenset(variant): step for step, variant in enumerate(variants)}
    first = next(iter(steps.values()))
    start = _start_of_signatures(say(first), bodies[first], sign(variants[first]))
    if start is None:
        return tuple(say(step) for step in range(len(variants)))
    behind = {found: start + start.join(sign(variants[step])) for found, step in steps.items()}
    made = {
        variant: body + behind[frozenset(variant)]
        for variant, body in zip(variants, bodies, strict=True)
    }
    return tuple(map(made.__getitem__, variants))


def _start_of_signatures(said: bytes, records: bytes, rdatas: tuple[bytes, ...]) -> bytes | None:
    """Return what is before the RDATA of each signature, if it is always the same."""
    behind = said[len(records) :]
    start = behind[: len(behind) // len(rdatas) - len(rdatas[0])]
    return start if said == records + start + start.join(rdatas) else None
