"""Finds a key's value in a configuration that may be too broken to parse."""

import re
from collections.abc import Iterator
from typing import NamedTuple

# A scalar in any YAML or JSON notation, after its anchor, tag or block indicator.
_VALUE = re.compile(
    r"""(?:[&!]\S*\s+)*(?:[>|][-+0-9]*[ \t]*\n\s*)?"""
    r"""(?:"([^"\n]*)"|'([^'\n]*)'|([^\s#"',}](?:[^#,}\n]|(?<=\S)\#)*))"""
)
_WORD = re.compile(r"""["']?([^"'#,}\s]+)""")


class Mention(NamedTuple):
    """What follows a key at one place in the text.

    - `value` is None if it is missing or its quote is not closed, or if a hyphen precedes the key.
    - `first_word` is a guess for when the error is on this very line. The caller must verify it.
    """

    value: str | None
    first_word: str | None


def find_key(text: str, key: str) -> Iterator[Mention]:
    """Yield each mention of a key outside comments, at any depth, in the order of the text."""
    for found in re.finditer(rf"""\b{re.escape(key)}["']?\s*:\s*""", text):
        before = text[text.rfind("\n", 0, found.start()) + 1 : found.start()]
        if "#" in before:
            continue
        value = None if before.endswith("-") else _VALUE.match(text, found.end())
        word = _WORD.match(text, found.end())
        yield Mention(
            None if value is None else "".join(value.groups("")).strip(),
            None if word is None else word[1],
        )
