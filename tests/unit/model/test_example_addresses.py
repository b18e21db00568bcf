"""Recognizing the IP addresses that are reserved for documentation."""

import pytest

from rrdns.model.example_addresses import is_example


@pytest.mark.parametrize(
    ("address", "expected"),
    [("198.51.100.53", True), ("2001:db8::1", True), ("198.51.101.1", False), ("::1", False)],
)
def test_addresses_for_documentation(address: str, *, expected: bool) -> None:
    assert is_example(address) is expected
