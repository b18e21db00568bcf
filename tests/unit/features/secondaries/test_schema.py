"""Tests the validation of a secondary's address in `transfers`."""

import pytest

from rrdns.config.validation import check


@pytest.mark.parametrize(
    ("address", "said"),
    [
        (
            "198.51.100.0/24",
            ["this is a network, not an address: write `network: 198.51.100.0/24`"],
        ),
        ("ns2.example.com", ["'ns2.example.com' is not an IP address"]),
        ("198.51.100.54", []),
    ],
)
def test_a_secondary_is_notified_at_one_address(address: str, said: list[str]) -> None:
    checked = check("rrdns.yaml", f"transfers: {{secondaries: [{{address: {address}}}]}}\n")
    assert [problem.message for problem in checked.problems] == said
