"""Reads `headers_file`: one HTTP request header per line, plain or copied from a curl command."""

import re

from rrdns.features.domain_sources.fetcher import FailureReason, FetchError, read_secret

# Matches a curl option such as -H "Authorization: Bearer ...".
_OPTION = re.compile(r"""(?:-H|--header)[\s=]*(["']?)(.*)\1""")
# The syntax of a header name (RFC 9110, section 5.6.2).
_NAME = re.compile(r"[A-Za-z0-9!#$%&'*+.^_`|~-]+")


def read_headers(path: str | None) -> dict[str, str]:
    """Return the headers in a file; lines that begin with # are comments. Raises FetchError."""
    headers = {}
    lines = () if path is None else read_secret(path).splitlines()
    for number, line in enumerate(lines, 1):
        written = line.strip().removesuffix("\\").strip()
        if not written or written.startswith("#"):
            continue
        option = _OPTION.fullmatch(written)
        name, colon, value = (option[2] if option else written).partition(":")
        name, value = name.strip(), value.strip()
        if not colon or not _NAME.fullmatch(name) or not value.isprintable():
            # Do not quote the line in the error: it may contain a secret.
            text = f"{path}, line {number}: write one header per line, as NAME: VALUE"
            raise FetchError(FailureReason.LOCAL, text)
        headers[name] = value
    return headers
