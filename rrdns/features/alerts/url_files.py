"""Reads the files with secret notification URLs, and keeps their content out of error messages."""

import re
from collections.abc import Iterable
from functools import partial
from urllib.parse import unquote

from rrdns.features.alerts.model import AlertSettings
from rrdns.features.domain_sources.fetcher import FailureReason, FetchError, read_secret
from rrdns.features.domain_sources.http_headers import read_headers
lazy from rrdns.features.alerts.apprise_sender import url_problem

# In an Apprise URL, "#name" after a space may be a chat channel.
_COMMENT = re.compile(r"^#.*|\s+#(\s.*)?$")
# The scheme, the parameter names and the mail addresses of a URL.
_NOT_SECRET = re.compile(r"^\w+://|[?&](?:(?:to|from|cc|bcc)=[^&]*|\w+=)")
_WORD = re.compile(r"[\w.-]+")


def read_urls(file: str) -> dict[int, str]:
    """Return the URLs of a file by line number, at least one; raises FetchError."""
    lines = (_COMMENT.sub("", line.strip()) for line in read_secret(file).splitlines())
    if url_by_line := {number: line for number, line in enumerate(lines, 1) if line}:
        return url_by_line
    raise FetchError(FailureReason.LOCAL, f"{file}: holds no URL")


def read_webhook_url(file: str) -> str:
    """Return the only URL of a file; raises FetchError."""
    url, *others = read_urls(file).values()
    if others or not re.match(r"https?://[^/\s]", url):
        raise FetchError(FailureReason.LOCAL, f"{file}: must contain one https:// or http:// URL")
    return re.split(r"\s+#", url)[0]


def file_problems(settings: AlertSettings) -> list[str]:
    """Return what is wrong with the files that the channels read; blocks, and sends nothing."""
    problems = []
    for file, check in (
        (settings.url_file, read_webhook_url),
        (settings.headers_file, read_headers),
        (settings.apprise_file, _check_apprise_urls),
    ):
        try:
            if file is not None:
                check(file)
        except FetchError as error:
            problems.append(str(error))
    return problems


def _check_apprise_urls(file: str) -> None:
    problems = ((line, url_problem(url)) for line, url in read_urls(file).items())
    if text := "; ".join(f"{file}, line {line}: {why}" for line, why in problems if why):
        raise FetchError(FailureReason.LOCAL, text)


def without_secrets(text: str, secrets: Iterable[str]) -> str:
    """Replace each word of some URLs or header values with ***: an error may quote any part."""
    written = " ".join(map(partial(_NOT_SECRET.sub, " "), secrets))
    words = {*_WORD.findall(written), *_WORD.findall(unquote(written))}
    for word in sorted(words, key=len, reverse=True):
        pattern = re.escape(word) if len(word) > 4 else rf"\b{re.escape(word)}\b"
        text = re.sub(pattern, "***", text, flags=re.IGNORECASE)
    return text
