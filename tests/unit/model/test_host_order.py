"""The order of the MX hosts of a configuration without profiles."""

import pytest

from rrdns.model.host_order import in_mx_order
from rrdns.model.names import from_text


def names(labels):
    return [from_text(f"{label}.example.com.") for label in labels]


def test_a_series_has_the_same_order_after_sorting():
    series = [f"mx{number}" for number in range(1, 13)]
    assert in_mx_order(names(sorted(series))) == in_mx_order(names(series)) == names(series)


@pytest.mark.parametrize("labels", ["", "mx", "mx2 mx1", "mx10 mx5", "main backup", "a10 b9"])
def test_any_other_order_is_kept(labels):
    assert in_mx_order(names(labels.split())) == names(labels.split())
