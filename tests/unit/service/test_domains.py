"""Tests the queries about domains, and that a refused request explains what to do instead."""

import asyncio
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from rrdns.config.files.loader import load
from rrdns.model.errors import ConflictingChangeError, NoListError
from rrdns.model.names import from_text
from rrdns.model.settings import Config
from rrdns.model.sources import Source
from rrdns.service.domains import Domains


@pytest.fixture
def config(tmp_path: Path) -> Config:
    """A configuration with one hosted zone, which is loaded from a zone file."""
    soa = "@ 60 SOA ns.panel.test. root.panel.test. 1 7200 900 1209600 300\n"
    (tmp_path / "shop.test.zone").write_text(soa)
    (tmp_path / "rrdns.yaml").write_text("""\
nodes: {server1: {primary: 192.0.2.11}}
zones: {example.com: {nameservers: {ns1: 192.0.2.1, ns2: 192.0.2.2}, hosts: {mx1: {role: primary}}}}
profiles: {default: {nameservers: [ns1.example.com., ns2.example.com.], mx: 10 mx1.example.com.}}
domains: [{zone_files: "*.zone"}]
""")
    return load(tmp_path / "rrdns.yaml").config


def _ordering(*profiles: str, source: str = "domains.txt") -> Domains:
    domain_lists: Any = SimpleNamespace(lists={source: {}}, held_files=(), changing=asyncio.Lock())
    fetched: Any = SimpleNamespace(accept=_nothing_held)
    others = (Source("a.db", "silver", None), Source("api", "lead", None))
    config = SimpleNamespace(
        profiles=dict.fromkeys(profiles), sources=SimpleNamespace(others=others)
    )
    publisher: Any = SimpleNamespace(config=config)
    reloads: Any = None
    return Domains(domain_lists, fetched, reloads, publisher)


def test_all_domains_are_collected_once_for_a_configuration(config: Config) -> None:
    publisher: Any = SimpleNamespace(config=config)
    domain_lists: Any = SimpleNamespace(lists={})
    reloads: Any = None
    ordering = Domains(domain_lists, None, reloads, publisher)
    domains, lists = ordering.all()
    assert list(domains) == list(lists["zone_files"]) == [from_text("shop.test")]
    assert ordering.all()[0] is domains
    publisher.config = replace(config, zones={})
    assert ordering.all()[1] == {}


def test_a_zone_shows_the_skipped_records_of_its_file(tmp_path: Path, config: Config) -> None:
    file = tmp_path / "shop.test.zone"
    file.write_text(file.read_text() + "www CNAME a.test.\nwww TXT x\n")
    loaded = load(tmp_path / "rrdns.yaml")
    reloads: Any = SimpleNamespace(cache=loaded.cache, broken_zones={})
    publisher: Any = SimpleNamespace(config=replace(loaded.config, path=config.path))
    lists: Any = None
    state = Domains(lists, None, reloads, publisher).zone(from_text("shop.test"))
    assert state is not None
    assert [each.removeprefix(f"{file}:")[:35] for each in state.remarks] == [
        "3:1: warning: www.shop.test. TXT is",
        "1:1: warning: the apex has no NS: t",
    ]


async def _nothing_held(_source: str) -> bool:
    return False


async def test_a_profile_that_is_missing_or_unknown() -> None:
    with pytest.raises(
        ConflictingChangeError, match="no profile lead: the profiles are gold, silver"
    ):
        await _ordering("gold", "silver", source="api").add(["shop.test"], None)
    with pytest.raises(ConflictingChangeError, match="no profile lead: the profiles are gold"):
        await _ordering("gold", source="api").add(["shop.test"], "lead")


async def test_a_configuration_without_a_list_for_changes() -> None:
    both = (_ordering("gold").add(["shop.test"], None), _ordering("gold").remove(["shop.test"]))
    for order in both:
        with pytest.raises(NoListError, match=r"add the item \{api: true\} under `domains`"):
            await order


async def test_a_list_that_was_not_held_back() -> None:
    with pytest.raises(NoListError, match=r"is held back; the sources are domains\.txt"):
        await _ordering("gold").accept("other.txt")
