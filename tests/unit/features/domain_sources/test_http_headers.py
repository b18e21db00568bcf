"""Tests `headers_file`, with plain headers and headers copied from curl commands."""

from pathlib import Path

import pytest

from rrdns.features.domain_sources.fetcher import FailureReason, FetchError
from rrdns.features.domain_sources.http_headers import read_headers


@pytest.mark.parametrize(
    "text",
    [
        "Authorization: Bearer a:b",
        "# the token: of May\n\n  Authorization:Bearer a:b  \r\n",
        '-H "Authorization: Bearer a:b" \\\n',
        "--header 'Authorization: Bearer a:b'",
    ],
)
def test_a_header(tmp_path: Path, text: str) -> None:
    (tmp_path / "h").write_text(text)
    assert read_headers(str(tmp_path / "h")) == {"Authorization": "Bearer a:b"}


@pytest.mark.parametrize(
    "text", ["Bearer topsecret", ": topsecret", "X: topsecret\x07", 'curl -H "A: topsecret"']
)
def test_an_invalid_header_line_is_reported_but_not_quoted(tmp_path: Path, text: str) -> None:
    (tmp_path / "h").write_text(f"# one\n{text}")
    with pytest.raises(
        FetchError, match="line 2: write one header per line, as NAME: VALUE"
    ) as caught:
        read_headers(str(tmp_path / "h"))
    assert caught.value.reason is FailureReason.LOCAL
    assert "topsecret" not in str(caught.value)
