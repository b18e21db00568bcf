"""Failed zone transfers are logged, but during a flood they are only counted."""

import pytest

from rrdns.features.secondaries.model import TsigKey
from rrdns.features.secondaries.requests import TransferOutcome
from rrdns.model.names import from_text
from rrdns.server import refusal_log as refusals
from rrdns.server.refusal_log import Refusals

KEY = TsigKey(from_text("key.test."), "hmac-sha256", b"")
REPORT = TransferOutcome("axfr", "badkey", from_text("example.com."), key=KEY)
CLIENT = b"\xc0\0\2\1"


class _Clock:
    """A fake clock that the test advances."""

    seconds = 5.0

    def monotonic(self) -> float:
        return self.seconds


def test_a_line_names_client_zone_key_and_reason(caplog: pytest.LogCaptureFixture) -> None:
    Refusals().log(REPORT, CLIENT)
    (line,) = caplog.messages
    assert "client=192.0.2.1 zone=example.com. kind=axfr key=key.test. reason=badkey: " in line


def test_of_a_flood_ten_lines_are_written_and_then_the_number_of_the_others(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock, told = _Clock(), Refusals()
    monkeypatch.setattr(refusals, "time", clock)
    for _ in range(13):
        told.log(REPORT, CLIENT)
    assert len(caplog.messages) == 10
    caplog.clear()
    clock.seconds += 10
    told.log(REPORT, CLIENT)
    assert caplog.messages[0] == "event=transfers_refused more=3"
    assert len(caplog.messages) == 2
