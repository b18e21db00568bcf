"""A deprecation fails a test only if it is in our own code."""

import warnings

import pytest

pytestmark = pytest.mark.parametrize("category", [DeprecationWarning, PendingDeprecationWarning])


def deprecate(category, module):
    warnings.warn_explicit("old", category, "file.py", 1, module=module)


@pytest.mark.parametrize("module", ["rrdns.dns.message", "support.waiting", __name__])
def test_a_deprecation_in_our_code_is_an_error(category, module):
    with pytest.raises(category):
        deprecate(category, module)


def test_a_deprecation_in_a_library_is_only_shown(category):
    with warnings.catch_warnings(record=True) as shown:
        deprecate(category, "aiosmtpd.smtp")
    assert [each.category for each in shown] == [category]
