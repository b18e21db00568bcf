"""The policy `proportional`: weights decide how often an address is in an answer.

Resolvers and senders shuffle an answer, so each of its addresses gets an equal part of the mail.
With k addresses in each answer, one that is to get the share s must be in k * s of the answers.
So k can be at most 1 / s for the largest share.

The answers are a systematic sample. Imagine a table with k rows and one column for each answer. It
is filled row by row, and each address takes a run of cells in proportion to its weight. An address
with more than half of the weight fills both cells of some columns, and is alone in those answers.
"""

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from fractions import Fraction

from rrdns.selection.policies import MAX_VARIANTS, AddressOrders

_Answer = tuple[bytes, ...]
_GOLDEN_SECTION = 0.382


def proportional(
    weights: Mapping[bytes, Fraction], *, start: int, max_answers: int
) -> AddressOrders:
    """Return answers that give each address its weight's share of the mail.

    If all weights are 0, they count as equal. Shares are exact if 256 answers allow it, and
    otherwise within 1/256. `start` is the number of the first answer.
    """
    if not weights:
        return AddressOrders((), ())
    if not any(weights.values()):
        weights = dict.fromkeys(weights, Fraction(1))
    total = sum(weights.values())
    shares = {address: weight / total for address, weight in weights.items()}
    rows = min(max_answers, max(2, math.floor(1 / max(shares.values()))))
    # Choose the number of answers (`columns`) so that each address can also be listed first in
    # exactly its share of them.
    columns = min(MAX_VARIANTS, math.lcm(*(share.denominator for share in shares.values())))
    cells: list[bytes] = []
    filled = Fraction(0)
    for address, share in shares.items():
        filled += share * rows * columns
        cells += [address] * (math.ceil(filled) - len(cells))
    answers = [tuple(dict.fromkeys(cells[column::columns])) for column in _scattered(columns)]
    answers = list(_with_fair_first(answers))
    cut = start % columns
    return AddressOrders((*answers[cut:], *answers[:cut]), (*range(cut, columns), *range(cut)))


def _scattered(count: int) -> list[int]:
    """Return a permutation of range(count) in which any run is spread over the whole range."""
    step = max(1, round(count * _GOLDEN_SECTION))
    while math.gcd(step, count) > 1:
        step += 1
    return [number * step % count for number in range(count)]


def _with_fair_first(answers: Sequence[_Answer]) -> Iterator[_Answer]:
    """Yield the answers, rotated so that clients that take the first address follow the weights."""
    # To avoid fractions, scale all credits by `whole`, the least common multiple of the answer
    # sizes. Being listed first once costs `whole`.
    whole = math.lcm(*map(len, answers))
    due: Counter[bytes] = Counter()
    for answer in answers:
        for address in answer:
            due[address] += whole // len(answer)
    for answer in answers:
        if len(answer) == 1:
            due[answer[0]] -= whole
    remaining = Counter(address for answer in answers if len(answer) > 1 for address in answer)
    for answer in answers:
        if len(answer) == 1:
            yield answer
            continue
        first = max(answer, key=lambda address: due[address] / remaining[address])
        due[first] -= whole
        remaining.subtract(answer)
        position = answer.index(first)
        yield answer[position:] + answer[:position]
