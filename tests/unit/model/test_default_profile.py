"""Choosing the profile for a domain that is listed without one."""

import pytest
from support.worlds.configurations import load_text

from rrdns.model.default_profile import default_profile


@pytest.mark.parametrize(
    ("profiles", "expected"),
    [
        ({}, None),
        ({"closed": "none"}, "closed"),
        ({"closed": "none", "filtered": "10 mx.example.com"}, "filtered"),
        ({"basic": "10 mx.example.com", "default": "none"}, "default"),
    ],
)
def test_default_comes_first_and_a_null_mx_last(tmp_path, profiles, expected):
    items = (f"{name}: {{nameservers: ns.example.com, mx: {mx}}}" for name, mx in profiles.items())
    text = f"nodes: {{a: {{primary: 192.0.2.1}}}}\nprofiles: {{{', '.join(items)}}}\n"
    assert default_profile(load_text(tmp_path, text).profiles) == expected
