"""Tests which saved list each of several accounts at one address goes on with."""

import pytest
from support.worlds.served import loaded

from rrdns.config.lists.former_lists import former_lists

KINDS = {
    "headers": lambda user, _: {"url": {"url": "https://p.test/", "headers_file": user}},
    "login": lambda user, secret: {"url": {"url": f"https://{user}:{secret}@p.test/"}},
    "sql": lambda user, secret: {"sql": {"url": f"mysql://{user}:{secret}@db/p", "query": "q"}},
}


@pytest.fixture
def sources(tmp_path):
    return lambda *items: loaded(tmp_path, *items).config.sources.others


def _places(old, new):
    """Return for each new source the index of the old one whose list it gets."""
    saved = {source.name: source.digest for source in old}
    former = former_lists(saved, new)
    return [[*saved].index(former[each.name]) if each.name in former else None for each in new]


@pytest.mark.parametrize("item", KINDS.values(), ids=KINDS)
@pytest.mark.parametrize("secret", ["old", "new"])
def test_a_list_follows_its_account(sources, item, secret):
    old = sources(item("a", "old"), item("b", "old"))
    for users, places in {"ab": [0, 1], "ba": [1, 0], "b": [1], "cab": [None, 0, 1]}.items():
        assert _places(old, sources(*(item(user, secret) for user in users))) == places


@pytest.mark.parametrize("url", ["https://api:{}@p.test/", "https://{}@p.test/"])
def test_accounts_that_differ_only_in_their_token(sources, url):
    one, two, new = ({"url": {"url": url.format(token)}} for token in ("one", "two", "new"))
    assert _places(sources(one, two), sources(two, one)) == [1, 0]
    assert _places(sources(one, two), sources(two, new)) == [1, 0]


def test_lists_of_earlier_releases_are_found(sources):
    first, second = sources(*(KINDS["headers"](user, "") for user in "ab"))
    same = {first.name: first.name, second.name: second.name}
    # 0.5.2 saved this digest for both accounts. The first releases saved none.
    for digest in ("2e3025f6bb1d1bac", ""):
        assert former_lists(dict.fromkeys(same, digest), [first, second]) == same
    assert former_lists({second.name: "2e3025f6bb1d1bac"}, [first]) == {first.name: second.name}
