"""Converts the subset of Markdown that our pages use to roff for man(7).

It handles headings, paragraphs, lists, tables, quotes and code blocks, and inline bold, code and
links. Code is set in bold. All other markup is escaped as plain text.
"""

import re
import textwrap
from collections.abc import Iterator, Sequence

WIDTH = 76
_INLINE = re.compile(r"`([^`]+)`|\*\*([^*]+)\*\*|\*([^*]+)\*|\[([^\]]+)\]\([^)]+\)")
_ESCAPES = {"\\": r"\e", "`": r"\(ga", "^": r"\(ha", "~": r"\(ti"}
# roff would typeset these characters; in commands they must stay ASCII, so that copying works.
_LITERAL = {**_ESCAPES, "-": r"\-", "'": r"\(aq", '"': r"\(dq"}


def plain(text: str) -> str:
    """Escape plain text, which has no Markdown markup, for roff."""
    return _escaped(text, _ESCAPES)


def literal(text: str) -> str:
    """Return text as roff that renders in plain ASCII, so that it can be copied into a shell."""
    return _escaped(text, _LITERAL)


def _escaped(text: str, escapes: dict[str, str]) -> str:
    return "".join(
        escapes.get(character, character) if character.isascii() else f"\\[u{ord(character):04X}]"
        for character in text
    )


def inline(text: str) -> str:
    """Return a line of Markdown as roff."""
    found, end = "", 0
    for match in _INLINE.finditer(text):
        code, strong, emphasis, link = match.groups()
        found += plain(text[end : match.start()])
        if code:
            found += rf"\fB{literal(code)}\fR"
        elif strong:
            found += rf"\fB{plain(strong.replace('`', ''))}\fR"
        elif emphasis:
            found += rf"\fI{plain(emphasis)}\fR"
        else:
            found += inline(link)
        end = match.end()
    return found + plain(text[end:])


def line(text: str) -> str:
    """Escape a line so that roff does not take its first character for a request."""
    return rf"\&{text}" if text.startswith((".", "'")) else text


def fill(text: str) -> list[str]:
    """Wrap roff text into short source lines; man reflows them for display."""
    lines = textwrap.wrap(text, WIDTH, break_long_words=False, break_on_hyphens=False)
    return [line(one) for one in lines]


def code(lines: Sequence[str]) -> list[str]:
    """Return a code block as roff, with its line breaks preserved."""
    return [".PP", ".in +4n", ".EX", *(line(literal(one)) for one in lines), ".EE", ".in"]


def item(tag: str, text: str) -> list[str]:
    """Return a tagged paragraph for a term and its description, both already in roff."""
    return [".TP", line(tag), *(fill(text) or [r"\&"])]


def page(markdown: str) -> list[str]:
    """Return the lines of a page, without the header of a man page."""
    found: list[str] = []
    blocks = _blocks(markdown)
    for kind, lines in blocks:
        found += _RENDER[kind](lines)
    return tidy(found)


def tidy(lines: Sequence[str]) -> list[str]:
    """Remove the paragraph breaks that directly follow a heading."""
    headings = (".SH", ".SS", ".RS")
    before = ["", *lines]
    return [
        one
        for last, one in zip(before, lines, strict=False)
        if not (one == ".PP" and last.startswith(headings))
    ]


# --- Markdown blocks: headings, lists, tables, code -----------------------------------------------

Block = tuple[str, list[str]]


def _blocks(markdown: str) -> Iterator[Block]:
    """Yield the blocks of a page, each with its kind and its lines."""
    lines = iter(markdown.splitlines())
    held: list[str] = []
    for one in lines:
        if one.startswith("```"):
            yield from _flush(held)
            yield "code", list(iter(lambda: next(lines), "```"))
        elif one.startswith("<!--"):
            continue
        elif not one:
            yield from _flush(held)
        elif one.startswith("#"):
            yield from _flush(held)
            yield "heading", [one]
        else:
            # A list may follow a paragraph without an empty line.
            if held and _kind(one) == "list" != _kind(held[0]):
                yield from _flush(held)
            held.append(one)
    yield from _flush(held)


def _flush(held: list[str]) -> Iterator[Block]:
    if held:
        yield _kind(held[0]), held.copy()
        held.clear()


def _kind(first: str) -> str:
    marks = {"|": "table", "- ": "list", "> ": "quote"}
    return next((kind for mark, kind in marks.items() if first.startswith(mark)), "paragraph")


def _heading(lines: list[str]) -> list[str]:
    marks, _, title = lines[0].partition(" ")
    bare = title.replace("`", "")
    # Omit the Markdown page's title, because the man page header already has it.
    if marks == "#":
        return []
    return [f".SH {plain(bare.upper())}" if marks == "##" else f".SS {plain(bare)}"]


def _paragraph(lines: list[str]) -> list[str]:
    return [".PP", *fill(inline(" ".join(lines)))]


def _list(lines: list[str]) -> list[str]:
    text = "\n".join(lines)
    items = [" ".join(one.split()) for one in re.split(r"^- ", text, flags=re.MULTILINE)[1:]]
    return [part for one in items for part in (r".IP \(bu 2", *fill(inline(one)))]


def _quote(lines: list[str]) -> list[str]:
    return [".RS", *_paragraph([one.removeprefix("> ") for one in lines]), ".RE"]


def _table(lines: list[str]) -> list[str]:
    titles, _, *rows = map(_cells, lines)
    found: list[str] = []
    for cells in rows:
        tag = inline(cells[0])
        if titles[1:] == ["type", "default", "meaning"]:
            default = f"; default: {inline(cells[2])}" if cells[2] else ""
            tag += f" ({inline(cells[1])}{default})"
        text = cells[-1]
        found += item(tag, inline(text))
    return found


def _cells(row: str) -> list[str]:
    return [cell.strip() for cell in row.strip("|").split("|")]


_RENDER = {
    "code": code,
    "heading": _heading,
    "paragraph": _paragraph,
    "list": _list,
    "quote": _quote,
    "table": _table,
}
