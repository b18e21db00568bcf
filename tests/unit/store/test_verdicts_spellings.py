"""A restart keeps what the checks know about fresh spellings."""

from dataclasses import replace

import pytest

from rrdns.health.check_state import CheckState
from rrdns.health.state import carried_over, new_state
from rrdns.model.targets import (
    CheckKind,
    Envelope,
    ProbeSettings,
    Spellings,
    Target,
    TransactionSettings,
)
from rrdns.store.verdicts import VerdictFile

TARGET = Target("192.0.2.1", ProbeSettings(transaction=TransactionSettings()))
ENVELOPE = Envelope("a@monitor.example.com", "b@check.example.com")
ACCEPTED = Spellings(ENVELOPE, is_accepted=True, usual_seconds=0.5, usual_bits=2**63 + 1)
PAUSED = Spellings(ENVELOPE, pauses=2, paused_until=1600.0)


@pytest.mark.parametrize(
    ("known", "unix_now", "expected"),
    [
        (ACCEPTED, 9000.0, ACCEPTED),
        (PAUSED, 5100.0, PAUSED._replace(paused_until=507.0)),
        # The clock was set back.
        (PAUSED, 100.0, PAUSED._replace(paused_until=607.0)),
    ],
)
def test_spellings_survive_a_restart(tmp_path, known, unix_now, expected):
    state = new_state(TARGET.settings, 0.0)
    checks = {**state.checks, CheckKind.TRANSACTION: CheckState(spellings=known)}
    file = VerdictFile(tmp_path)
    file.save({TARGET.key: replace(state, checks=checks)}, monotonic_now=1000.0, unix_now=5000.0)

    states = carried_over(file.restore(7.0, unix_now), [TARGET], 7.0, is_reload=False)

    assert states[TARGET.key].checks[CheckKind.TRANSACTION].spellings == expected
