"""Times in key files, against the standard library's calendar."""

import random
import time

import pytest

from rrdns.features.dnssec.timestamps import from_stamp, stamp


def test_stamps_are_the_calendars() -> None:
    dice = random.Random(1)
    for _ in range(500):
        moment = dice.randrange(0, 10_000_000_000)
        text = time.strftime("%Y%m%d%H%M%S", time.gmtime(moment))
        assert stamp(moment) == text
        assert from_stamp(text) == moment


@pytest.mark.parametrize(
    "text",
    ["", "2026", "2026121715200x", "20261317152009", "20260230000000", "19691231235959",
     "20260101240000", "\uff120260101000000"],
)  # fmt: skip
def test_an_invalid_time_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match="not a valid time"):
        from_stamp(text)
