import shlex

import pytest

from rrdns.features.alerts.rules import RULES
from rrdns.features.alerts.templates import written


@pytest.mark.parametrize(
    ("value", "duration", "scaled"),
    [
        (0.0, "0s", "0"),
        (-61.0, "-1m 1s", "-61"),
        (240.0, "4m 0s", "240"),
        (90061.0, "1d 1h 1m 1s", "90.06k"),
        (2.5e6, "28d 22h 26m 40s", "2.5M"),
    ],
)
def test_values_are_written_as_prometheus_writes_them(
    value: float, duration: str, scaled: str
) -> None:
    text = "{{ $value | humanizeDuration }} {{ $value | humanize }} {{ $labels.none }}"
    assert written(text, frozenset(), value) == f"{duration} {scaled} "


def test_the_name_of_a_list_is_one_word_of_the_command() -> None:
    (rule,) = (each for each in RULES if each.name == "RrdnsListHeldBack")
    source = "Bob's list; $HOME.txt"
    command = written(rule.description, frozenset({("source", source)}), 1).split("`")[1]
    assert shlex.split(command) == ["rrdns", "domain", "accept", source]
