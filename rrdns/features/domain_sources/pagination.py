"""Detects pagination in an HTTP response: a link to the next page, or total counts."""

import re
from collections.abc import Iterator, Mapping, Set
from types import MappingProxyType
from typing import Any, NamedTuple
from urllib.parse import urljoin, urlsplit, urlunsplit

# APIs put pagination fields next to the list, above it, or inside one of these keys. Keys are
# compared in lowercase, without underscores and hyphens.
_METADATA_KEYS = frozenset({
    "links", "meta", "metadata", "pagination", "paging", "paginator", "page", "pages", "pageinfo",
    "resultinfo",
})  # fmt: skip
_NEXT = frozenset({
    "next", "nextpage", "nextpageurl", "nextlink", "nexturl", "@odata.nextlink", "nextcursor",
    "nextpagetoken", "nexttoken", "nextmarker", "continuationtoken", "continue",
})  # fmt: skip
_ADDRESS = ("href", "url", "link")
_IS_MORE = frozenset({
    "more", "hasmore", "hasnext", "hasnextpage", "moreitems", "moreresults", "istruncated",
})  # fmt: skip
_PAGES = frozenset({"lastpage", "totalpages", "pagecount", "numpages", "pages"})
_PAGE = frozenset({"page", "currentpage", "pagenumber"})
_TOTAL = frozenset({
    "total", "totalcount", "totalitems", "totalresults", "totalrecords", "totalelements",
    "totalentries", "recordsfiltered",
})  # fmt: skip
_COUNTED = _TOTAL | _PAGES | _PAGE | {"nextpage"}
# If one of these keys is present, `count` is the total over all pages.
_PART = frozenset({"limit", "offset", "perpage", "pagesize"})
# Matches a Content-Range such as "items 0-24/250" (RFC 9110, section 14.4).
_RANGE = re.compile(r"(?!bytes)[^/]*/(\d{1,18})")
_LINK = re.compile(r'<([^<>]*)>((?:"[^"]*"|[^"<])*)')
_RELATIONS = re.compile(r""";\s*rel\s*=\s*("[^"]*"|'[^']*'|[^\s;,]*)""", re.IGNORECASE)


class PageInfo(NamedTuple):
    """The pagination data of a response.

    - `link`: the link to the next page.
    - `total`: the number of items on all pages together.
    - `pages`: the number of pages, or 0 on the last page.
    - `is_more`: more pages exist, but no link is given.
    """

    link: str | None = None
    total: int = 0
    pages: int = 0
    is_more: bool = False


def following(*levels: Any, headers: Mapping[str, str] = MappingProxyType({})) -> PageInfo:
    """Extract pagination from the headers and the JSON objects (`levels`) around the list."""
    words = dict(_header_words(headers))
    for level in levels:
        words |= dict(_words(level)) if isinstance(level, dict) else {}
    following = next((words[key] for key in words if key in _NEXT and words[key]), None)
    link = following
    if isinstance(following, dict):
        link = next((following[key] for key in _ADDRESS if following.get(key)), None)
    if isinstance(link, str) and ("/" in link or "?" in link):
        return PageInfo(link)
    pages, page, total = (_largest(words, keys) for keys in (_PAGES, _PAGE, _TOTAL))
    if not total and words.keys() & _PART:
        total = _largest(words, {"count"})
    is_part = any(words.get(key) in (True, "true", "1") for key in _IS_MORE)
    is_part |= words.get("last") is False
    return PageInfo(None, total, pages if pages > max(page, 1) else 0, bool(following) or is_part)


def next_link(header: str) -> str | None:
    """Return the URL with rel="next" of a Link header (RFC 8288), or None.

    aiohttp's parser is not used, because it changes the escapes in a cursor.
    """
    for url, parameters in _LINK.findall(header):
        relations = _RELATIONS.search(parameters)
        if relations and "next" in relations[1].strip("\"'").lower().split():
            return str(url).strip()
    return None


def _header_words(headers: Mapping[str, str]) -> Iterator[tuple[str, Any]]:
    for name, value in headers.items():
        word = name.lower().removeprefix("x-").removeprefix("wp-").replace("-", "")
        if word == "contentrange" and (matched := _RANGE.fullmatch(value)):
            yield "total", int(matched[1])
        elif word in _COUNTED and value.isascii() and value.isdigit():
            yield word, int(value[:18])


def _words(found: Mapping[str, Any], depth: int = 0) -> Iterator[tuple[str, Any]]:
    for key, value in found.items():
        word = key.lower().replace("_", "").replace("-", "")
        yield word, value
        if word in _METADATA_KEYS and isinstance(value, list):
            # Links as a JSON list, modelled on the Link header: [{"rel": "next", "href":
            # "?page=2"}].
            links = (each for each in value if isinstance(each, dict))
            yield from (("next", each) for each in links if each.get("rel") == "next")
        if word in _METADATA_KEYS and isinstance(value, dict) and depth < 3:
            yield from _words(value, depth + 1)


def _largest(words: Mapping[str, Any], keys: Set[str]) -> int:
    values = [words[key] for key in keys & words.keys()]
    # PHP often encodes numbers from a database as strings.
    texts = [each for each in values if isinstance(each, str) and each.isascii()]
    numbers = [int(each[:18]) for each in texts if each.isdigit()]
    return max((each for each in [*numbers, *values] if type(each) is int), default=0)


def on_same_host(page: str, link: str) -> str | None:
    """Resolve `link` against the URL `page`; return None if it points to another host.

    The page's scheme and port are kept, because applications behind a proxy often get them wrong.
    """
    own, target = urlsplit(page), urlsplit(urljoin(page, link))
    if target.hostname != own.hostname:
        return None
    return urlunsplit((own.scheme, own.netloc, target.path, target.query, ""))
