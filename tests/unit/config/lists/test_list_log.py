"""Tests the file format in which a domain list is saved in the state directory."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.worlds.snapshots import contents

from rrdns.config.lists.list_log import (
    change_text,
    check_syntax,
    digest_of,
    has_many_changes,
    read_list,
    whole_text,
)
from rrdns.model.domains import DomainMap
from rrdns.model.names import Name, from_text
from rrdns.model.zones import Profile

PROFILES = {name: Profile(name, contents("", "test.")) for name in ("default", "parked")}
NAMES = tuple(from_text(f"{name}.test.") for name in ("one", "two", "three", "xn--bcher-kva"))

_changes = st.dictionaries(
    st.sampled_from(NAMES), st.sampled_from((*PROFILES.values(), None)), max_size=4
)


@settings(max_examples=30)
@given(
    _changes,
    st.lists(_changes, max_size=4),
    st.binary(max_size=5).map(lambda b: b.replace(b"\n", b"")),
)
def test_a_text_has_the_whole_and_every_change(
    first: dict[Name, Profile | None], changes: list[dict[Name, Profile | None]], torn: bytes
) -> None:
    model = {name: profile for name, profile in first.items() if profile is not None}
    text = b"".join(whole_text(DomainMap.of(model)))
    for change in changes:
        put = {name: profile for name, profile in change.items() if profile is not None}
        drop = [name for name in change if name not in put]
        text += change_text(put, drop)
        model = {name: profile for name, profile in (model | put).items() if name not in drop}
    # A truncated last line, as left by a crash, must be ignored.
    assert dict(read_list(text + torn, PROFILES)) == model


def test_domains_whose_profile_is_gone_keep_its_name() -> None:
    one, two, three, _ = NAMES
    default, parked = PROFILES.values()
    text = b"".join(whole_text(DomainMap.of({one: default, two: parked})))
    text += change_text({three: parked, one: parked}, [])
    domains = read_list(text, {"default": default})
    assert dict(read_list(b"".join(whole_text(domains)), PROFILES)) == dict.fromkeys(
        (one, two, three), parked
    )


def test_a_text_is_rewritten_when_changes_make_up_much_of_it() -> None:
    default = PROFILES["default"]
    text = b"".join(whole_text(DomainMap.of(dict.fromkeys(NAMES, default))))
    change = change_text({NAMES[0]: default}, [])
    assert not has_many_changes(text)
    assert has_many_changes(text + change)
    names = [from_text(f"customer{number}.test.") for number in range(100)]
    text = b"".join(whole_text(DomainMap.of(dict.fromkeys(names, default))))
    assert not has_many_changes(text + change)


def test_a_text_begins_with_the_digest_of_its_source() -> None:
    assert digest_of(next(whole_text(DomainMap.of({}), "1a2b"))) == "1a2b"
    assert digest_of(b"+default\n") == ""


@pytest.mark.parametrize(
    ("text", "damage"),
    [
        (b"+default\none.test\0\0\n*\n", "a line is damaged"),
        (b"+default\none.test\n", "it is truncated"),
        (b"one.test\n*\n", "the domains at the start of the file have no profile"),
    ],
)
def test_damage_is_named_but_a_torn_last_line_is_none(text, damage):
    with pytest.raises(ValueError, match=damage):
        check_syntax(text)
    check_syntax(b"+default\none.test\n*\n+default\ntwo.te")


def test_names_without_a_profile_are_ignored_in_a_salvaged_file() -> None:
    assert len(read_list(b"-\none.test\n+default\ntwo.test\n*\n", PROFILES)) == 1
