"""Which changes alter the digest of a server's DNS data, and which do not."""

from dataclasses import replace
from pathlib import Path

import pytest
from support.worlds.assessments import Assessed
from support.worlds.configurations import OF_FILES, load_text
from support.worlds.signing import signed

from rrdns.model.domains import DomainMap
from rrdns.model.names import from_text
from rrdns.model.snapshot import Snapshot
from rrdns.model.targets import Override, Verdict
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.digest import AnswersDigest

TEXT = f"""\
server: {{http: "127.0.0.1:9353"}}
{OF_FILES.replace("{primary: 192.0.2.11}", "{primary: [192.0.2.11, 192.0.2.12]}")}
  - names: [a.test, b.test]
"""


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    zone = "@ SOA ns1.example.com. a 1 1 1 1 1\n@ NS ns1.example.com.\nwww A 192.0.2.80\n"
    (tmp_path / "shop.test.zone").write_text(zone)
    return tmp_path


def snapshot_in(directory: Path, text: str = TEXT) -> Snapshot:
    return make_snapshot(load_text(directory, text), {})


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("127.0.0.1:9353", "127.0.0.1:9354"),
        ("server1", "filter1"),
        ("192.0.2.11, 192.0.2.12", "192.0.2.12, 192.0.2.11"),
        ("a.test, b.test", "b.test, a.test"),
        ("server:", "health: {interval: 9s}\nserver:"),
    ],
)
def test_the_answers_are_the_same(directory: Path, old: str, new: str) -> None:
    one, other = snapshot_in(directory), snapshot_in(directory, TEXT.replace(old, new))
    assert AnswersDigest().of(one) == AnswersDigest().of(other)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (", 192.0.2.12", ""),
        ("role: primary", "role: primary, ttl: 30s"),
        ("a.test, ", ""),
        ("10 mx1", "20 mx1"),
        ("198.51.100.53", "198.51.100.54"),
        ("*.zone", "*.none"),
    ],
)
def test_the_answers_differ(directory: Path, old: str, new: str) -> None:
    digest = AnswersDigest()
    before = digest.of(snapshot_in(directory))
    assert digest.of(snapshot_in(directory, TEXT.replace(old, new))) != before
    # The digest is updated incrementally, but the result must not depend on earlier snapshots.
    assert digest.of(snapshot_in(directory)) == before


def test_overrides_count_and_verdicts_do_not(directory: Path) -> None:
    config, digest = load_text(directory, TEXT), AnswersDigest()
    before = digest.of(make_snapshot(config, {}))
    key = config.nodes[0].roles["primary"][0].key
    assert digest.of(make_snapshot(config, {key: Assessed.DOWN})) == before
    down = {("server1", None): Override(Verdict.DOWN, 1.0, reason="disks")}
    assert digest.of(make_snapshot(config, {}, overrides=down)) != before
    elsewhere = {("server9", None): Override(Verdict.DOWN, 1.0)}
    assert digest.of(make_snapshot(config, {}, overrides=elsewhere)) == before


def test_a_domain_that_comes_and_goes(directory: Path) -> None:
    snapshot, digest = snapshot_in(directory), AnswersDigest()
    before, new = digest.of(snapshot), from_text("new.test")
    domains = DomainMap.of(snapshot.domains)
    more = domains.changed({new: domains[from_text("a.test")]})
    assert digest.of(replace(snapshot, domains=more)) != before
    assert digest.of(replace(snapshot, domains=more.changed({}, [new]))) == before


def test_keys_and_several_profiles_count(directory: Path) -> None:
    more = "profiles:\n  other: {nameservers: [ns1.example.com.], mx: 10 mx1.example.com.}"
    text = TEXT.replace("profiles:", more)
    two = text.replace(
        "- names: [a.test", "- {profile: other, names: [c.test]}\n  - names: [a.test"
    )
    assert AnswersDigest().of(snapshot_in(directory, text)) != AnswersDigest().of(
        snapshot_in(directory, two)
    )
    plain = snapshot_in(directory)
    once, again = signed(plain), signed(plain)
    assert AnswersDigest().of(plain) != AnswersDigest().of(once) == AnswersDigest().of(again)
