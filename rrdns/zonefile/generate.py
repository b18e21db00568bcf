"""Expands BIND's `$GENERATE` directive into record lines."""

import re
from collections.abc import Iterator
from typing import Final

MAX_LINES: Final = 65_536
_RANGE = re.compile(r"([0-9]{1,9})-([0-9]{1,9})(?:/([0-9]{1,9}))?")
_PLACE = re.compile(r"\\.|\$\$|\$(?:\{([^}]*)\}?)?")
_FORM = re.compile(r"([+-]?[0-9]{1,9})(?:,([0-9]{1,3})(?:,([doxXnN]))?)?")
# Matches a $GENERATE template whose RDATA (after owner, TTL, class and type) is one quoted string.
_QUOTED = re.compile(
    r'(\S+(?:\s+(?:[0-9]\w*|IN))*\s+[A-Z][\w-]*\s+)"((?:[^"\\]|\\.)*)"\s*', re.IGNORECASE
)
_BITS = 32


def numbers(text: str) -> range:
    """Return the range of a `$GENERATE` directive; raises ValueError."""
    words = text.split(None, 1)
    found = _RANGE.fullmatch(words[0]) if words else None
    if found is None or len(words) == 1:
        raise ValueError("$GENERATE needs a range such as 1-254, an owner, a type and its data")
    start, stop, step = int(found[1]), int(found[2]), int(found[3] or 1)
    if start > stop or step == 0:
        raise ValueError(f"the $GENERATE range {words[0]} is empty")
    if (stop - start) // step >= MAX_LINES:
        raise ValueError(f"$GENERATE expands to more than {MAX_LINES} lines: split its range")
    return range(start, stop + 1, step)


def generate(text: str) -> Iterator[str]:
    """Yield the lines that ``RANGE OWNER [TTL] [CLASS] TYPE RDATA`` makes.

    - RANGE is START-STOP or START-STOP/STEP.
    - ``$`` is replaced by the counter.
    - ``${OFFSET,WIDTH,BASE}`` is replaced by the counter plus OFFSET, in the given format.
    - ``\\$`` is a literal dollar sign.

    Raises ValueError for invalid syntax.
    """
    counter = numbers(text)
    line = text.split(None, 1)[1]
    if quoted := _QUOTED.fullmatch(line):
        line = quoted[1] + quoted[2].replace('\\"', '"')
    for number in counter:
        yield _PLACE.sub(lambda place, number=number: _filled(place, number), line)  # type: ignore[misc]


def _filled(place: re.Match[str], number: int) -> str:
    if place[0].startswith("\\"):
        return place[0]
    if place[0] == "$$":
        return "\\$"
    form = _FORM.fullmatch(place[1] or "0")
    if form is None:
        raise ValueError(
            f"{place[0]} is not valid in $GENERATE: use the form ${{OFFSET,WIDTH,BASE}}"
        )
    shown, width, base = number + int(form[1]), int(form[2] or 0), form[3] or "d"
    if base == "d":
        return format(shown, f"0{width}d")
    # Negative numbers are written in 32-bit two's complement.
    shown %= 1 << _BITS
    return _nibbles(shown, width, base) if base in "nN" else format(shown, f"0{width}{base}")


def _nibbles(number: int, width: int, base: str) -> str:
    """Return a number's hexadecimal digits in reverse order as labels, as in ip6.arpa.

    `width` includes the dots, so text padded to an even width ends in a dot.
    """
    digits = format(number, "x" if base == "n" else "X")[::-1]
    shown = ".".join(digits.ljust((width + 1) // 2, "0"))
    return shown if len(shown) >= width else f"{shown}."
