"""What the failures of a target do to mail."""

import pytest

from rrdns.model.assessment import Assessment, Failure, Harm
from rrdns.model.targets import Verdict


@pytest.mark.parametrize(
    ("harm", "cases"),
    [
        (Harm.NONE, ["DEFERS", "STALLS", "CERTIFICATE", "UNREACHABLE", "UNREACHABLE REJECTS"]),
        (Harm.POSSIBLE, ["", "COMMAND", "COMMAND DEFERS", "KEEPS DEFERS", "UNFILTERED STALLS"]),
        (Harm.CERTAIN, ["REJECTS", "KEEPS", "UNFILTERED", "REJECTS KEEPS", "REJECTS COMMAND"]),
    ],
)
def test_the_harm_of_a_target_that_is_down(harm, cases):
    for names in cases:
        failures = frozenset(Failure[name] for name in names.split())
        assert Assessment(Verdict.DOWN, failures).harm is harm, names


def test_a_target_without_a_fault_does_no_harm():
    assert Assessment(Verdict.UP).harm is Harm.NONE
    assert Assessment(Verdict.DOWN, is_draining=True).harm is Harm.NONE
