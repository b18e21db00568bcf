"""Keeps a chat service from reading the text of a notification as Markdown."""

import re
from typing import Final

# Markdown ignores an underscore within a word, and brackets that no parenthesis follows.
_MARKUP: Final = re.compile(r"[*~`|]|(?<![^\W_])_|(?<=\])\(")
_TO_FULLWIDTH: Final = ord("\N{FULLWIDTH ASTERISK}") - ord("*")


def plain_line(line: str) -> str:
    """Replace markup with look-alike characters: a phone's preview would show backslashes."""
    return _MARKUP.sub(lambda found: chr(ord(found[0]) + _TO_FULLWIDTH), line)


def code_block(text: str, limit: int) -> str:
    """Return a text as a code block that it cannot close, cut to `limit` characters in all."""
    block = "```\n" + re.sub("`(?=`)", "`\u200b", text.rstrip("\n"))
    if len(block) > limit - len("\n```"):
        block = block[: limit - len("...\n```")] + "..."
    return f"{block}\n```"
