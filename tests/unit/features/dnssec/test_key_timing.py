"""Tests that times in key files are overridden only if they would leave a zone unsigned."""

from collections.abc import Sequence

import pytest
from support.worlds.signing import DAY, make_key

from rrdns.features.dnssec.key_timing import lasting, too_early
from rrdns.features.dnssec.keys import Key, Timing
from rrdns.model.names import from_text

ZONE = from_text("example.com.")
NOW = 1000 * DAY
# The times that BIND writes when it creates a key with a limited lifetime.
PLANNED = Timing(1, 1, 1, inactive=NOW, delete=NOW + DAY, sync_publish=1, sync_delete=NOW)


def active(keys: Sequence[Key], now: int) -> set[bytes]:
    return {key.private for key in lasting(keys, now) if key.is_active(now)}


@pytest.mark.parametrize("now", [NOW - 1, NOW, NOW + 2 * DAY])
def test_the_last_key_signs_whatever_its_file_says(now: int) -> None:
    (key,) = lasting([make_key(ZONE, PLANNED)], now)
    assert key.is_active(now)
    assert (key.timing.inactive, key.timing.delete, key.timing.sync_delete) == (None, None, None)
    assert key.timing.sync_publish == 1


def test_a_key_for_the_keys_and_one_for_the_rest_both_stay() -> None:
    keys = [make_key(ZONE, PLANNED), make_key(ZONE, PLANNED, flags=256)]
    assert len(active(keys, NOW + 2 * DAY)) == 2


def test_a_key_ends_once_another_one_has_taken_its_place() -> None:
    old = make_key(ZONE, PLANNED)
    new = make_key(ZONE, Timing(NOW - DAY, NOW - DAY, NOW))
    assert active([old, new], NOW + 6 * DAY) == {old.private, new.private}
    assert active([old, new], NOW + 7 * DAY) == {new.private}


def test_older_keys_in_the_directory_stay_gone() -> None:
    keys = [
        make_key(ZONE, Timing(at, at, at, inactive=at + 9 * DAY, delete=at + 10 * DAY))
        for at in (1, 500 * DAY, 600 * DAY)
    ]
    assert active(keys, NOW) == {keys[2].private}


def test_times_written_by_a_rollover_or_withdrawal_apply() -> None:
    key = make_key(ZONE, Timing(1, 1, 1, 500, 500, sync_publish=1, sync_delete=400))
    assert lasting([key], 499) == lasting([key], 500) == (key,)
    assert not key.is_active(500)


def test_a_key_without_times_has_no_end() -> None:
    keys = (make_key(ZONE, Timing()),)
    assert lasting(keys, NOW) == keys
    assert too_early(keys, 0) is None
    assert lasting([], NOW) == ()


def test_a_late_clock_takes_no_signatures_away() -> None:
    ours = make_key(ZONE, Timing(NOW, NOW, NOW))
    later = make_key(ZONE, Timing(NOW, NOW, NOW + 1))
    keys = [later, ours, make_key(ZONE, Timing(NOW, NOW, NOW), flags=256)]
    assert too_early(keys, NOW - 1) is ours
    assert active(keys, NOW - 1) == {ours.private}
    assert too_early(keys, NOW) is None
