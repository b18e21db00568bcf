"""The file with the headers of requests: a header a line, as people write or copy it."""

import re

from rrdns.features.domain_sources.fetcher import FetchError, Trouble, read_secret

# As curl's manual has it: -H "Authorization: Bearer ...", perhaps with a backslash at the end.
_OPTION = re.compile(r"""(?:-H|--header)[\s=]*(["']?)(.*)\1""")
# RFC 9110, section 5.6.2.
_NAME = re.compile(r"[A-Za-z0-9!#$%&'*+.^_`|~-]+")


def read_headers(path: str | None) -> dict[str, str]:
    """Return the headers in a file; lines that begin with # are comments. Raises FetchError."""
    found = {}
    lines = () if path is None else read_secret(path).splitlines()
    for number, line in enumerate(lines, 1):
        written = line.strip().removesuffix("\\").strip()
        if not written or written.startswith("#"):
            continue
        option = _OPTION.fullmatch(written)
        name, colon, value = (option[2] if option else written).partition(":")
        name, value = name.strip(), value.strip()
        if not colon or not _NAME.fullmatch(name) or not value.isprintable():
            # The line is not repeated: it may have a secret.
            text = f"{path}, line {number}: write a header a line, as NAME: VALUE"
            raise FetchError(Trouble.LOCAL, text)
        found[name] = value
    return found
