"""One reply over HTTP: unpacked, whole, and no longer than may be; or when to ask again."""

import codecs
import time
import zlib
from collections.abc import Mapping
from contextlib import suppress
from io import BytesIO
from typing import TYPE_CHECKING

from rrdns.features.domain_sources.fetcher import MAX_OCTETS, FetchError, Trouble
from rrdns.model.texts import in_utf_8

if TYPE_CHECKING:
    from aiohttp import ClientResponse

_PIECE_OCTETS = 1 << 16
_MOST_WAIT_SECONDS = 86_400.0
_GZIP, _ZLIB = 31, 15
_GZIP_MARK, _ZLIB_METHOD = b"\x1f\x8b", 8
_MOST_TIMES = 3
_NOT_ASKED_FOR = frozenset({"br", "zstd", "compress", "x-compress", "dcb", "dcz"})
# Their octets tell the encoding, also where the header has the wrong one of them.
_UNICODE = frozenset({"utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "ascii"})


async def read_body(response: "ClientResponse") -> bytes:
    """Return the octets of a reply as they came; raises FetchError if there are too many."""
    found = BytesIO()
    async for piece in response.content.iter_chunked(_PIECE_OCTETS):
        found.write(piece)
        if found.tell() > MAX_OCTETS:
            raise too_long()
    return found.getvalue()


def too_long() -> FetchError:
    """Return the error for a page that is too long."""
    return FetchError(Trouble.INVALID, f"the page has more than {MAX_OCTETS} octets")


def unpacked(body: bytes, codings: str) -> bytes:
    """Return a body without its Content-Encoding; raises FetchError if a part of it is missing.

    A connection that breaks behind a proxy leaves a reply that is whole for HTTP, with the first
    part of a list in it. Some servers write ``utf-8`` there, leave the word when they have unpacked
    the page, or give a packed file without a word: so the octets tell what is packed with gzip.
    """
    for coding in reversed(codings.lower().split(",")):
        if coding.strip() in _NOT_ASKED_FOR:
            text = f"the page is packed with {coding.strip()}, and only gzip was asked for"
            raise FetchError(Trouble.INVALID, text)
        if coding.strip() == "deflate" and body:
            # Some leave out the frame of zlib (RFC 9110, section 8.4.1.2).
            has_frame = body[0] & 15 == _ZLIB_METHOD and int.from_bytes(body[:2], "big") % 31 == 0
            body = _inflated(body, _ZLIB if has_frame else -_ZLIB)
    for _ in range(_MOST_TIMES):
        if not body.startswith(_GZIP_MARK):
            break
        body = _inflated(body, _GZIP)
    return body


def _inflated(rest: bytes, window: int) -> bytes:
    found = BytesIO()
    try:
        while rest:
            inflate = zlib.decompressobj(window)
            # A few octets can become very many.
            found.write(inflate.decompress(rest, MAX_OCTETS + 1 - found.tell()))
            if found.tell() > MAX_OCTETS:
                raise too_long()
            if not inflate.eof:
                raise FetchError(Trouble.INVALID, "the page ends in the middle of its packed text")
            rest = inflate.unused_data.lstrip(b"\0")
    except zlib.error:
        raise FetchError(Trouble.INVALID, "the page's packed text is damaged") from None
    return found.getvalue()


def in_charset(body: bytes, charset: str | None) -> bytes:
    """Return a body in UTF-8, as its Content-Type names the encoding; an unknown one is ignored."""
    with suppress(LookupError, UnicodeError):
        if charset and codecs.lookup(charset).name not in _UNICODE:
            return body.decode(charset).encode()
    return in_utf_8(body)


def validators(headers: Mapping[str, str]) -> dict[str, str]:
    """Return the headers that ask whether a page has changed since a reply.

    None if it changed within a second before the reply: it may change again in that second, and
    many servers make both of their marks of the second (RFC 9110, section 8.8.2.2).
    """
    changed, sent = (_seconds(headers.get(key)) for key in ("Last-Modified", "Date"))
    if changed is not None and (sent is None or sent - changed < 1):
        return {}
    known = {"If-None-Match": "ETag", "If-Modified-Since": "Last-Modified"}
    return {ask: headers[said] for ask, said in known.items() if said in headers}


def again_after(headers: Mapping[str, str]) -> float | None:
    """Return how many seconds a server wants to be left alone, None if it does not say.

    RFC 9110, section 10.2.3.
    """
    said = headers.get("Retry-After", "").strip()
    if said.isascii() and said.isdigit():
        return min(float(said), _MOST_WAIT_SECONDS)
    until = _seconds(said)
    return None if until is None else min(max(until - time.time(), 0.0), _MOST_WAIT_SECONDS)


def _seconds(date: str | None) -> float | None:
    from email.utils import parsedate_to_datetime

    with suppress(ValueError, TypeError, OverflowError):
        return parsedate_to_datetime(date or "").timestamp()
    return None
