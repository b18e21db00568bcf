"""The tables of the HTML pages. On a narrow screen, each row is a card with labelled fields."""

import re
from collections.abc import Iterable, Iterator, Sequence
from html import escape

# The most rows of one kind, because browsers fetch the page every few seconds.
MAX_ROWS = 500
# A mail server's reply may have a stray backtick, which must not pair with one of ours.
_CODE = re.compile(r"`([^`]*[^`\s])`")


def html_table(
    headers: Sequence[str], rows: Iterable[Sequence[str]], css_class: str = "plain"
) -> Iterator[str]:
    """Yield a table, one row at a time. Headers are text; cells are HTML, escaped by the caller.

    The first cell is the title of a card. The others carry their header as `data-label`.
    """
    labels = [escape(header) for header in headers]
    head = "".join(f"<th>{label}</th>" for label in labels)
    yield f'<table class="{css_class}">\n<thead><tr>{head}</tr></thead>\n<tbody>\n'
    for title, *cells in rows:
        fields = "".join(
            f'<td data-label="{label}">{cell}</td>'
            for label, cell in zip(labels[1:], cells, strict=True)
        )
        yield f"<tr><td>{title}</td>{fields}</tr>\n"
    yield "</tbody>\n</table>\n"


def state_html(css_class: str, text: str) -> str:
    """Return a text in the colour of a state: `up`, `plain`, `down`, `unknown` or `forced`."""
    return f'<span class="state {css_class}">{escape(text)}</span>'


def message_html(text: str) -> str:
    """Escape a message, and show its commands and keys as code instead of in backticks."""
    return _CODE.sub(r"<code>\1</code>", escape(text))
