"""Tests parsing NOTIFY payloads; tests/e2e/test_databases.py uses a real PostgreSQL."""

import pytest

from rrdns.features.domain_sources.fetcher import FailureReason, FetchError
from rrdns.features.domain_sources.sql_connection import read_address
from rrdns.features.domain_sources.sql_notifications import listen, names_of


@pytest.mark.parametrize(
    ("message", "names"),
    [
        ('["a.test", null]', ["a.test"]),
        ("", []),
        ("a.test", []),
        ('{"a": 1}', []),
        ("[1]", []),
        ("[" * 100_000, []),
    ],
)
def test_the_names_in_a_message(message: str, names: list[str]) -> None:
    assert names_of(message) == names


async def test_a_database_that_is_away_is_reported_without_the_password() -> None:
    url = read_address("postgresql://panel:topsecret@127.0.0.1:1/panel", None)
    with pytest.raises(FetchError, match="127") as caught:
        await listen(url, "rrdns_domains", lambda *_: None)
    assert caught.value.reason is FailureReason.UNREACHABLE
    assert "topsecret" not in str(caught.value)
