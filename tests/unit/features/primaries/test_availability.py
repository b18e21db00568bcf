"""Tests which primaries are tried first, and which are reported as silent."""

from rrdns.features.primaries.availability import RETRY_SECONDS, Availability
from rrdns.features.primaries.model import Primary, PrimarySource
from rrdns.features.primaries.transfers import Fault, TransferError

BOTH = ONE, OTHER = Primary("192.0.2.1"), Primary("192.0.2.2")
SOURCE = PrimarySource("panel", "default", BOTH, ())
SILENT = TransferError(Fault.UNREACHABLE, "no route")


def test_a_silent_primary_goes_last_except_for_one_retry_a_minute(caplog):
    found = Availability()
    found.note(ONE, SILENT, 0.0)
    found.note(ONE, SILENT, 0.0)
    assert caplog.text.count("event=primary_silent primary=192.0.2.1:53") == 1
    assert found.in_order(BOTH, 1.0) == [OTHER, ONE]
    assert found.in_order(BOTH, RETRY_SECONDS) == [ONE, OTHER]
    assert found.in_order(BOTH, RETRY_SECONDS) == [OTHER, ONE]
    found.note(ONE, TransferError(Fault.REFUSED, "no such zone"), RETRY_SECONDS)
    assert found.in_order(BOTH, RETRY_SECONDS) == [ONE, OTHER]


def test_the_status_names_a_primary_while_a_later_one_replaces_it():
    found = Availability()
    found.note(ONE, SILENT, 0.0)
    (concern,) = found.concerns([SOURCE, SOURCE])
    assert "the primary 192.0.2.1:53 failed its last transfer (no route)" in concern.text
    found.note(OTHER, SILENT, 0.0)
    assert found.concerns([SOURCE]) == []
    found.note(ONE, None, 1.0)
    assert found.concerns([SOURCE]) == []
