"""Tests which names in domain lists are accepted, and the messages for the rejected ones."""

from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from support.servers.sources import REST
from support.worlds.reports import make_report, said
from support.worlds.snapshots import contents

from rrdns.config.files.loader import load
from rrdns.config.lists.domain_set import CONFIGURATION, DomainSet
from rrdns.config.lists.domains import MAX_REPORTED
from rrdns.config.sources import SourceFile
from rrdns.config.validation import check
from rrdns.model.domains import DomainMapBuilder
from rrdns.model.errors import ConfigError
from rrdns.model.names import from_text, to_text
from rrdns.model.zones import Profile

PROFILES = {name: Profile(name, contents("", "test.")) for name in ("default", "parked")}
OWN = {from_text("own.test."): "is already configured as a zone"}


class _Result:
    """The domains and problems that result from reading `domains` items and their files."""

    def __init__(self, items: str, **files: str | None) -> None:
        checked = check("rrdns.yaml", f"domains:\n{items}")
        assert checked.problems == []
        report = make_report(f"domains:\n{items}")
        domains = DomainSet(report, OWN)
        for index, entry in enumerate(checked.root.domains):
            file = None
            if entry.file is not None:
                text = files[entry.file]
                file = SourceFile(entry.file, (text or "").encode())
                if text is None:
                    file = SourceFile(entry.file, failure="No such file")
            domains.add(index, entry, PROFILES.get(entry.profile), list(PROFILES), file)
        self.read = domains.finish()
        self.domains = _shown(self.read.domains)
        self.lists = {name: _shown(each) for name, each in self.read.lists.items()}
        self.said = said(report)
        self.bad_lines = [(each.line, each.message) for each in domains.bad_lines]


def _shown(domains: Any) -> dict[str, str]:
    return {to_text(name): profile.name for name, profile in domains.items()}


def test_domains_of_the_configuration_and_of_a_file() -> None:
    items = "- {names: [a.test]}\n- {profile: parked, file: list}\n"
    result = _Result(items, list="b.test\nc.test\n")
    assert result.domains == {"a.test.": "default", "b.test.": "parked", "c.test.": "parked"}
    assert result.lists == {
        CONFIGURATION: {"a.test.": "default"},
        "list": {"b.test.": "parked", "c.test.": "parked"},
    }
    assert (result.said, result.bad_lines) == ([], [])


def test_a_single_list_is_the_whole_map() -> None:
    read = _Result("- {file: list}\n", list="a.test\n").read
    assert read.lists["list"] is read.domains


def test_an_item_that_gives_no_domain() -> None:
    assert _Result("- {names: [a.test], profile: other}\n").said == [
        "error: there is no profile other: the profiles are default, parked"
    ]
    (message,) = _Result("- {profile: default}\n").said
    assert message.startswith("error: this item has no source of domains: set names, file, ")
    assert _Result("- {file: gone}\n", gone=None).said == ["error: cannot read gone: No such file"]
    (message,) = _Result("- {file: list}\n", list="\n").said
    assert message.startswith("warning: there is no domain in this file")


def test_a_name_that_stands_twice_keeps_its_first_profile() -> None:
    items = "- {names: [a.test, a.test]}\n- {profile: parked, file: list}\n"
    result = _Result(items, list="b.test\na.test\nown.test\n")
    assert result.domains == {"a.test.": "default", "b.test.": "parked"}
    assert result.said == [
        "warning: a.test is already listed at domains[0].names[0] (line 2): remove one"
    ]
    assert result.bad_lines == [
        (
            2,
            "a.test already has the profile default at domains[0].names[0] (line 2): keep one of"
            " the two",
        ),
        (
            3,
            "own.test is already configured as a zone: remove it"
            "; its MX records belong in that zone's `records` or zone file",
        ),
    ]


def test_the_first_bad_lines_are_reported_with_the_total() -> None:
    result = _Result("- {file: list}\n", list="own.test\n" * (MAX_REPORTED + 1))
    assert len(result.bad_lines) == MAX_REPORTED + 1
    assert result.bad_lines[-1] == (
        MAX_REPORTED + 1,
        f"{MAX_REPORTED + 1} bad lines in total; only the first {MAX_REPORTED} are shown",
    )


def test_a_server_leaves_out_a_name_that_a_zone_has_wherever_it_stands(tmp_path: Path) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(f"{REST}domains:\n  - names: [NS1.example.com, example.com, a.test]\n")
    loaded = load(path, tolerant=True)
    assert list(loaded.config.domains) == [from_text("a.test.")]
    assert "ns1.example.com would hide records" in "\n".join(map(str, loaded.problems))
    with pytest.raises(ConfigError, match="would hide records"):
        load(path)


def test_websites_without_their_domain_are_reported_once() -> None:
    said = _Result("- {file: list}", list="www.a.test\nb.test\nwww.b.test\nwww.c.test\n").said
    (message,) = [line for line in said if "looks like a website" in line]
    assert "www.a.test looks like a website; its mail domain a.test" in message
    assert "(2 such names in all)" in message
    assert _Result("- {file: list}", list="b.test\nwww.b.test\n").said == []


def test_a_list_of_another_kind_is_reported_once() -> None:
    result = _Result("- {file: list}\n", list='["a.test",\n"b.test"]\n')
    assert result.domains == {}
    ((line, message),) = result.bad_lines
    assert line == 1
    assert "this is JSON, but a list needs one domain per line" in message


@pytest.mark.parametrize(
    ("second", "in_list"),
    [
        ("names: [other.test]", 5000),
        ("names: [d7.test]", 5000),
        ("names: [d7.test], profile: parked", 4999),
    ],
)
@pytest.mark.parametrize("operation", ["_resize", "get"])
def test_a_second_source_adds_no_work_for_each_name(second, in_list, operation):
    text = "".join(f"d{number}.test\n" for number in range(5000))

    def load_counting(items):
        real = getattr(DomainMapBuilder, operation)
        with patch.object(DomainMapBuilder, operation, autospec=True, side_effect=real) as spy:
            return _Result(items, list=text), spy.call_count

    _, alone = load_counting("- {file: list}\n")
    result, together = load_counting(f"- {{{second}}}\n- {{file: list}}\n")
    assert len(result.lists["list"]) == in_list
    # A repeated name is looked up to compare its profiles, and again for the message.
    assert together - alone <= {"_resize": 0, "get": 2}[operation]
