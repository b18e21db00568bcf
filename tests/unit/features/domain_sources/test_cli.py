"""Tests the output of `rrdns check-config` for external domain lists."""

from pathlib import Path

from support.servers.sources import REST

from rrdns.config.files.loader import load
from rrdns.features.domain_sources.cli import FetchedList, unfetched_suffix

URL = "url: {url: 'http://127.0.0.1:1/'}"
SQL = "sql: {url: 'sqlite:///x.db', query: select 1}"


def test_sources_that_were_not_fetched(tmp_path: Path) -> None:
    path = tmp_path / "rrdns.yaml"
    for items, words in {
        (): "",
        ("api: true",): "",
        (URL,): ", and those of 1 page (not fetched)",
        (SQL, URL, "api: true", SQL): ", and those of 2 databases and 1 page (not fetched)",
    }.items():
        listed = "".join(f"  - {item}\n" for item in items) or "  - names: [a.test]\n"
        path.write_text(f"{REST}domains:\n{listed}")
        assert unfetched_suffix(load(path).config) == words


def test_a_list_that_cannot_be_had() -> None:
    assert str(FetchedList("panel", trouble="it is away")) == "panel: it is away"
    assert str(FetchedList("panel")) == "panel: 0 domains"
