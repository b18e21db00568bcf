"""Tests the search for a key in a configuration that does not parse."""

import pytest

from rrdns.config.broken_text import find_key


@pytest.mark.parametrize(
    ("text", "mentions"),
    [
        ("server:\n  control: a.sock  # here\r\n", [("a.sock", "a.sock")]),
        ("server: {http: null, control: a.sock, user: x}", [("a.sock", "a.sock")]),
        ('{"server": {"control" :"my a.sock"', [("my a.sock", "my")]),
        ("control: 'a#1'", [("a#1", "a")]),
        ("control: &socket !!str a.sock", [("a.sock", "&socket")]),
        ("control: >-\n  a.sock\n", [("a.sock", ">-")]),
        ("control: a.sock user: x", [("a.sock user: x", "a.sock")]),
        ('control: "a.sock\nuser: x', [(None, "a.sock")]),
        ("-control: a.sock", [(None, "a.sock")]),
        ("control: ''", [("", None)]),
        ("control:", [(None, None)]),
        ("# control: a\ncontrol: b\nuser: x # control: c\ncontrol: d", [("b", "b"), ("d", "d")]),
        ("remote_control: a\ncontrol_group: b", []),
    ],
)
def test_find_key(text, mentions):
    assert list(find_key(text, "control")) == mentions
