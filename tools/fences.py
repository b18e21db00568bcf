"""Finds the fenced code blocks of the README and docs/, so that tests can run or check them.

The first word after the fence is the language. Further words say how to test the block: `sh
operator` needs a real installation (systemctl, docker) and is not run; `sh install` runs on a
machine where nothing is installed; `yaml prometheus`, `ini rrdns.service` and `zone example.com`
name the program or file that the text is for.
"""

import re
from collections.abc import Iterator
from pathlib import Path
from textwrap import dedent
from typing import NamedTuple

ROOT = Path(__file__).parents[1]
PAGES = [ROOT / "README.md", ROOT / "CONTRIBUTING.md", *sorted((ROOT / "docs").glob("*.md"))]
OPERATOR = "operator"
_FENCE = re.compile(r"^( *)```(\S+)(?: ([^\n]*))?\n(.*?)^\1```$", re.MULTILINE | re.DOTALL)


class Fence(NamedTuple):
    """A fenced code block, with its Markdown page and the line number of its opening fence."""

    page: Path
    line: int
    language: str
    word: str
    text: str

    def __str__(self) -> str:
        return f"{self.page.name}:{self.line}"


def fences(page: Path) -> Iterator[Fence]:
    """Yield a page's blocks in their order."""
    text = page.read_text()
    for match in _FENCE.finditer(text):
        _, language, word, body = match.groups()
        line = text.count("\n", 0, match.start()) + 1
        yield Fence(page, line, language, word or "", dedent(body))


def manual(page: str, start: str) -> str:
    """Return the one block on a page of docs/ that begins with `start`."""
    (text,) = (each.text for each in fences(ROOT / "docs" / page) if each.text.startswith(start))
    return text


def console(text: str) -> Iterator[tuple[str, list[str]]]:
    """Yield the commands of a console block, each with the lines that it prints."""
    for part in re.split(r"^\$ ", text, flags=re.MULTILINE)[1:]:
        command, *printed = part.splitlines()
        yield command, printed


def commands(fence: Fence) -> list[str]:
    """Return the commands of a shell or console block, continued lines joined."""
    if fence.language == "console":
        return [command for command, _ in console(fence.text)]
    joined = fence.text.replace("\\\n", " ")
    lines = (re.sub(r"(^|\s)#.*", "", line).strip() for line in joined.splitlines())
    return [line for line in lines if line]


ALL = [*fences(page) for page in PAGES]


def of(language: str, *words: str) -> list[Fence]:
    """Return all blocks in a language; if words are given, only the blocks tagged with one."""
    return [
        fence for fence in ALL if fence.language == language and (not words or fence.word in words)
    ]
