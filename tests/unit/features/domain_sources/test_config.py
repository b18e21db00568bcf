"""Tests the configuration of domain lists from SQL, URLs, commands and the API."""

from pathlib import Path

import pytest

from rrdns.config.files.loader import LoadResult, load
from rrdns.config.lists.former_lists import former_lists
from rrdns.features.domain_sources.command import Command
from rrdns.features.domain_sources.config import ApiDomains
from rrdns.features.domain_sources.sql import SqlQuery
from rrdns.features.domain_sources.url import WebPage
from rrdns.model.errors import ConfigError
from rrdns.model.settings import SourceSettings
from rrdns.model.sources import Source

BASE = """\
nodes: {server1: {primary: 192.0.2.11}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts: {mx1: {role: primary}, mx2: {role: primary}}
profiles:
  default:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: [10 mx1.example.com, 20 mx2.example.com]
domains:
"""


def _load(directory: Path, text: str) -> LoadResult:
    (directory / "rrdns.yaml").write_text(BASE + text)
    return load(directory / "rrdns.yaml")


def test_defaults(tmp_path: Path) -> None:
    found = _load(
        tmp_path,
        """\
  - sql: {url: "sqlite:///panel.db", query: select name from domains}
  - url: {url: "https://panel.example/domains"}
  - command: {run: list-domains}
  - {api: true}
""",
    ).config.sources
    database = f"sqlite:///{tmp_path}/panel.db"
    assert found == SourceSettings(10, True, (
        Source("sqlite:///panel.db", "default", SqlQuery(
            url=database, query="select name from domains", refresh=60)),
        Source("https://panel.example/domains", "default", WebPage(
            url="https://panel.example/domains", format="text", path="", refresh=60)),
        Source("list-domains", "default", Command(
            run=("list-domains",), timeout=30, refresh=300)),
        Source("api", "default", ApiDomains()),
    ))  # fmt: skip


def test_everything_written_out(tmp_path: Path) -> None:
    loaded = _load(
        tmp_path,
        """\
  - sql: {url: "postgresql://rrdns@db/panel", password_file: db.password, query: select a from b,
          refresh: 5m, listen: rrdns_domains}
    url: {url: "https://panel.example/?key=1", format: json, path: "[*]", headers_file: /h,
          refresh: 1s}
    command: {run: [bin/list, --key, top], timeout: 5s, refresh: 1h}
    api: true
  - {api: true}
  - command: {run: [bin/list, --other]}
sources: {max_shrink: 50%, keep: false}
""",
    )
    found = loaded.config.sources
    assert (found.max_shrink, found.keep) == (50, False)
    sql, page, command, api, other = found.others
    assert sql.origin == SqlQuery(
        url="postgresql://rrdns@db/panel",
        query="select a from b",
        password_file=f"{tmp_path}/db.password",
        refresh=300,
        listen="rrdns_domains",
    )
    assert page.name == "https://panel.example/"
    assert page.origin == WebPage(
        url="https://panel.example/?key=1", format="json", path="[*]", headers_file="/h", refresh=1
    )
    assert command.origin == Command(
        run=(f"{tmp_path}/bin/list", "--key", "top"), timeout=5, refresh=3600
    )
    assert api.origin == ApiDomains()
    # Arguments may hold a secret, so two sources with the same program are distinguished by a
    # number.
    assert (command.name, other.name) == ("bin/list", "bin/list#2")
    assert "key" not in repr(found)


def test_a_password_in_an_address_is_a_warning(tmp_path: Path) -> None:
    problems = _load(
        tmp_path,
        """\
  - sql: {url: "mysql://rrdns:topsecret@db/panel", query: select a from b}
  - url: {url: "https://rrdns:topsecret@panel.example/"}
""",
    ).problems
    assert [(each.path, each.message.rpartition(" ")[2]) for each in problems] == [
        ("domains[0].sql.url", "password_file"),
        ("domains[1].url.url", "headers_file"),
    ]
    assert "topsecret" not in str(problems)


@pytest.mark.parametrize(
    ("item", "said"),
    [
        ('sql: {url: "mysql://db/p", query: a, listen: b}', "sql.listen: only PostgreSQL sends"),
        ('url: {url: "https://p.example", path: "[*]"}', "url.path: path requires format: json"),
        ("command: {run: []}", "command.run: name a program to run"),
        ('command: {run: [""]}', "command.run: name a program to run"),
        ("api: false", "domains[0]: this item has no source of domains: set names, file, "),
    ],
)
def test_mistakes(tmp_path: Path, item: str, said: str) -> None:
    with pytest.raises(ConfigError) as caught:
        _load(tmp_path, f"  - {item}\n")
    assert said in str(caught.value)


def test_whose_list_a_source_goes_on_with(tmp_path: Path) -> None:
    items = {
        "sql": '  - sql: {url: "mysql://db/panel", query: "%s"}\n',
        "url": '  - url: {url: "https://panel.example/?list=%s"}\n',
        "command": "  - command: {run: [list, '%s']}\n",
    }
    for item in items.values():
        one, two = _load(tmp_path, item % "a" + item % "b").config.sources.others
        before = {source.name: source.digest for source in (one, two)}
        # The first source is removed. The second takes its name, but keeps its own saved list.
        (left,) = _load(tmp_path, item % "b").config.sources.others
        assert left.name == one.name
        assert former_lists(before, [left]) == {one.name: two.name}
        # A new source is inserted first, and the last source is changed.
        found = _load(tmp_path, item % "new" + item % "a" + item % "c").config.sources.others
        assert former_lists(before, found) == {two.name: one.name}
        assert former_lists({one.name: "", two.name: two.digest}, [one]) == {one.name: one.name}


@pytest.mark.parametrize("value", ["101%", "10", "[]", "0.1"])
def test_invalid_shares(tmp_path: Path, value: str) -> None:
    with pytest.raises(ConfigError, match=r"max_shrink: must be a percentage"):
        _load(tmp_path, f"  - {{api: true}}\nsources: {{max_shrink: {value}}}\n")
