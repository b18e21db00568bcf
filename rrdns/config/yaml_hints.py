"""Guesses the typing mistake behind a YAML error, and suggests a fix."""

import json
import re
from contextlib import suppress
from ipaddress import ip_address

import yaml

# Matches "key:value" without a space after the colon, at the start of a line.
_NO_BLANK = re.compile(r"\s*(?:- +)?[\w.-]+:[^\s:/]")
_IPV6_OR_PORT = re.compile(r"::|\]:[0-9]")
_CONFLICT = re.compile(r"^(?:<<<<<<<|=======|>>>>>>>)(?: |$)", re.MULTILINE)
# Typographic look-alikes that word processors and web pages substitute for YAML's punctuation.
_QUOTES = tuple("\u201c\u201d\u201e\u2018\u2019\u201a\u00ab\u00bb")
_DASHES = ("\u2013 ", "\u2014 ", "\u2212 ", "\u2022 ", "\u00b7 ")
_UNSEEN = re.compile("[\u00ad\u200b\u200e\u200f\u2028-\u202e\u2060\ufeff]")
_ODD_BLANK = re.compile("[\u00a0\u2000-\u200a\u202f\u205f\u3000]")
_LEADING_ZEROS = re.compile(r"(?<![0-9a-fA-F])0+(?=[0-9])")
_SURROGATE_PAIR = re.compile(r"\\\\|(\\u(?i:d[89ab][0-9a-f]{2})\\u(?i:d[c-f][0-9a-f]{2}))")
_TEMPLATE = re.compile(r"\s*(?:\{%|<%|\{\{)|.*: +\{\{")
UNRENDERED = "is template syntax, which rrdns does not expand: render the template first"
_PLAIN_DASH = "begin each item of a list with '- ', a plain dash and a space"
_STRAIGHT = 'these are typographic quotes: write straight ones (")'
# Pairs of a substring of libyaml's error message and the advice for its most common cause.
_MISSED = (
    ("mapping values", ": if the value contains a colon and a space, quote the whole value"),
    ("expected ':'", ": write `KEY: VALUE`, with a colon and a space"),
    ("expected key", ": indent it like the lines around it, and put a colon after each key"),
    ("expected '-'", ": begin each item of this list with '- ', all indented alike"),
    ("document start", ": write `KEY: VALUE`, and indent it like the first line of the file"),
    ("unknown escape", ": use single quotes for text that contains a backslash"),
    ("comment or line break", ": remove the symbol before this text"),
    ("alphabetic or numeric", ": if the value starts with & or *, quote it"),
    ("expected node content", ": a value is missing here, or there is an extra comma"),
    ("expected ',' or", ": close the bracket, or put a comma between its items"),
    ("end of stream", ": close the quote"),
)


def advice(text: str, loader: type, problem: str, line: int, column: int) -> str:
    """Return advice for a YAML syntax error, starting with ': ', or "" if there is none.

    `problem` is the message of the `loader`; line and column count from 0.
    """
    lines = text.splitlines()
    source = lines[line] if line < len(lines) else ""
    here = source[column : column + 1]
    # Include the previous line: an unquoted value continues on the next line, so the error is often
    # reported one line late.
    near = [*lines[max(line - 1, 0) : line], source]
    conflict = _CONFLICT.search(text)
    if conflict is not None:
        number = text.count("\n", 0, conflict.start()) + 1
        return f": line {number} is a merge conflict marker: resolve the conflict"
    if _TEMPLATE.match(source):
        return f": this {UNRENDERED}"
    if "mapping values" in problem and ":" not in "".join([*near[:-1], source[:column]]):
        return (
            f": line {line} is not of the form `KEY: VALUE`; remove it, or put a colon after the"
            " key"
        )
    if source.startswith("```"):
        return ": remove this line, which is a Markdown code fence"
    if source[: column + 1].endswith("\t"):
        return ": indent with spaces, not with tabs"
    if any("\xa0" in each for each in near):
        return ": there is a no-break space here, which looks like an ordinary space: replace it"
    opened = _open_quote(text, loader, line)
    if opened is not None:
        return f": close the quote that begins on line {opened + 1}"
    if source.count('"') % 2:
        return ": close the quote"
    if _IPV6_OR_PORT.search(source):
        return ': write addresses with colons in quotes ("2001:db8::1", "[::]:53")'
    if "expected ',' or" not in problem and any(map(_NO_BLANK.match, near)):
        return ": put a space after the colon of each key"
    if here and here in "]}" and "expected key" in problem:
        return f": remove this {here}, or add its opening bracket"
    sign = here if here and here in "@`%" else source[column - 1 : column]
    if sign and sign in "@`%*&":
        return f": if the value starts with {sign}, quote it"
    return next((words for fragment, words in _MISSED if fragment in problem), "")


def join_surrogates(text: str) -> str:
    """Replace JSON's escaped surrogate pairs, which libyaml refuses, with YAML's long escapes."""

    def join(match: re.Match[str]) -> str:
        return "\\U{:08X}".format(ord(json.loads(f'"{match[1]}"'))) if match[1] else match[0]

    return _SURROGATE_PAIR.sub(join, text)


def odd_value(written: str) -> str | None:
    """Return an error message if an unquoted value starts with a typographic quote."""
    return _STRAIGHT if written.startswith(_QUOTES) else None


def odd_key(written: str) -> str | None:
    """Return an error message if a key has a no-break space or starts with a typographic quote."""
    if _ODD_BLANK.search(written):
        return "a key has a no-break space, which looks like an ordinary one: replace it"
    return odd_value(written)


def unseen(key: str) -> str | None:
    """Return an error message if an unknown key contains an invisible character.

    Only unknown keys are checked, because domain names may contain such characters (UTS 46 ignores
    them).
    """
    match = _UNSEEN.search(key)
    return match and f"it contains the invisible character U+{ord(match[0]):04X}: remove it"


def odd_dash(first: str) -> str:
    """Return a hint if `first` looks like a list item with a mistyped dash, else ""."""
    return f": {_PLAIN_DASH}" if first.startswith(("-", *_DASHES)) else ""


def lone_address(written: str) -> str:
    """Return a hint to write an IP address without port, prefix, brackets or leading zeros."""
    plain = _LEADING_ZEROS.sub("", written.strip("[. "))
    for sign in "/]:":
        with suppress(ValueError):
            return f": write {ip_address(plain.partition(sign)[0])}"
    return ""


def _open_quote(text: str, loader: type, line: int) -> int | None:
    """Return the first line of a multi-line quoted string that ends on `line`, or None."""
    try:
        for token in yaml.scan(text, Loader=loader):
            start, end = token.start_mark, token.end_mark
            if start is None or end is None or start.line > line:
                break
            is_quoted = isinstance(token, yaml.ScalarToken) and not token.plain
            if is_quoted and start.line < line == end.line:
                return int(start.line)
    except yaml.YAMLError:
        # The scanner itself failed before it found such a string.
        return None
    return None
