"""Tests the names of DNSSEC algorithms."""

import pytest

from rrdns.features.dnssec.algorithms import ALGORITHMS, check_algorithm


def test_only_two_algorithms_sign_here() -> None:
    for number in ALGORITHMS.values():
        check_algorithm(number)
    for number, name in ((8, "RSASHA256"), (16, "ED448"), (99, "an unknown one")):
        with pytest.raises(ValueError, match=rf"algorithm {number} is not supported \({name}\)"):
            check_algorithm(number)
