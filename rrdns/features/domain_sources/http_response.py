"""Reads an HTTP response: size limit, decompression, charset, cache and retry headers."""

import codecs
import time
import zlib
from collections.abc import Mapping
from contextlib import suppress
from io import BytesIO
from typing import TYPE_CHECKING

from rrdns.features.domain_sources.fetcher import MAX_BYTES, FailureReason, FetchError
from rrdns.model.texts import in_utf_8

if TYPE_CHECKING:
    from aiohttp import ClientResponse

_PIECE_BYTES = 1 << 16
_MAX_WAIT_SECONDS = 86_400.0
_GZIP, _ZLIB = 31, 15
_GZIP_MARK, _ZLIB_METHOD = b"\x1f\x8b", 8
_MAX_TIMES = 3
_UNREQUESTED_ENCODINGS = frozenset({"br", "zstd", "compress", "x-compress", "dcb", "dcz"})
# Unicode encodings are detected from the bytes, because Content-Type may name the wrong one.
_UNICODE = frozenset({"utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "ascii"})


async def read_body(response: "ClientResponse") -> bytes:
    """Return the raw response body; raises FetchError if it exceeds the size limit."""
    body = BytesIO()
    async for piece in response.content.iter_chunked(_PIECE_BYTES):
        body.write(piece)
        if body.tell() > MAX_BYTES:
            raise too_long()
    return body.getvalue()


def too_long() -> FetchError:
    """Return the error for a page that is too long."""
    return FetchError(FailureReason.INVALID, f"the response is larger than {MAX_BYTES} bytes")


def unpacked(body: bytes, codings: str) -> bytes:
    """Decompress a response body; raises FetchError if it is truncated or damaged.

    Truncation matters: a connection that breaks behind a proxy can give a valid HTTP response with
    only part of the list. gzip is detected from the bytes, because servers often get
    Content-Encoding (`codings`) wrong: they send ``utf-8``, keep it after decompressing, or omit
    it.
    """
    for coding in reversed(codings.lower().split(",")):
        if coding.strip() in _UNREQUESTED_ENCODINGS:
            text = f"the response is compressed with {coding.strip()}, but only gzip was requested"
            raise FetchError(FailureReason.INVALID, text)
        if coding.strip() == "deflate" and body:
            # Some servers send raw deflate data without the zlib header (RFC 9110, section
            # 8.4.1.2).
            has_frame = body[0] & 15 == _ZLIB_METHOD and int.from_bytes(body[:2], "big") % 31 == 0
            body = _inflated(body, _ZLIB if has_frame else -_ZLIB)
    for _ in range(_MAX_TIMES):
        if not body.startswith(_GZIP_MARK):
            break
        body = _inflated(body, _GZIP)
    return body


def _inflated(rest: bytes, window: int) -> bytes:
    output = BytesIO()
    try:
        while rest:
            inflate = zlib.decompressobj(window)
            # Limit the output, as a defence against decompression bombs.
            output.write(inflate.decompress(rest, MAX_BYTES + 1 - output.tell()))
            if output.tell() > MAX_BYTES:
                raise too_long()
            if not inflate.eof:
                raise FetchError(FailureReason.INVALID, "the compressed response is truncated")
            rest = inflate.unused_data.lstrip(b"\0")
    except zlib.error:
        raise FetchError(FailureReason.INVALID, "the compressed response is damaged") from None
    return output.getvalue()


def in_charset(body: bytes, charset: str | None) -> bytes:
    """Convert a body from its declared charset to UTF-8; an unknown charset is ignored."""
    with suppress(LookupError, UnicodeError):
        if charset and codecs.lookup(charset).name not in _UNICODE:
            return body.decode(charset).encode()
    return in_utf_8(body)


def validators(headers: Mapping[str, str]) -> dict[str, str]:
    """Return the conditional request headers that match a response's ETag and Last-Modified.

    Returns no headers if the resource changed within a second of the response. It could change
    again in that second, and many servers derive both validators from it (RFC 9110, section
    8.8.2.2).
    """
    changed, sent = (_seconds(headers.get(key)) for key in ("Last-Modified", "Date"))
    if changed is not None and (sent is None or sent - changed < 1):
        return {}
    conditions = {"If-None-Match": "ETag", "If-Modified-Since": "Last-Modified"}
    return {ask: headers[source] for ask, source in conditions.items() if source in headers}


def again_after(headers: Mapping[str, str]) -> float | None:
    """Return the seconds to wait from Retry-After (RFC 9110, section 10.2.3), or None."""
    value = headers.get("Retry-After", "").strip()
    if value.isascii() and value.isdigit():
        return min(float(value), _MAX_WAIT_SECONDS)
    until = _seconds(value)
    return None if until is None else min(max(until - time.time(), 0.0), _MAX_WAIT_SECONDS)


def _seconds(date: str | None) -> float | None:
    from email.utils import parsedate_to_datetime

    with suppress(ValueError, TypeError, OverflowError):
        return parsedate_to_datetime(date or "").timestamp()
    return None
