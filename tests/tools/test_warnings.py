"""A deprecation fails a test only if it is in our own code."""

import warnings

import pytest


def deprecate(module):
    warnings.warn_explicit("old", DeprecationWarning, "file.py", 1, module=module)


@pytest.mark.parametrize("module", ["rrdns.dns.message", "support.waiting", __name__])
def test_a_deprecation_in_our_code_is_an_error(module):
    with pytest.raises(DeprecationWarning):
        deprecate(module)


def test_a_deprecation_in_a_library_is_only_shown():
    with warnings.catch_warnings(record=True) as shown:
        deprecate("aiosmtpd.smtp")
    assert [each.category for each in shown] == [DeprecationWarning]
