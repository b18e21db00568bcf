"""Tests the log lines for a TLSA mismatch and a pause of spellings, which change no state."""

import logging

from support.worlds.assessments import fresh

from rrdns.health import spellings
from rrdns.health.state import step
from rrdns.health.watched import WatchedTarget
from rrdns.model.targets import (
    CheckKind,
    Envelope,
    PauseCause,
    ProbeResult,
    ProbeSettings,
    Reason,
    Spellings,
    Target,
    TlsaRecords,
)
from rrdns.prober.state_log import log_spelling_pause, log_tlsa


def test_a_mismatch_and_its_end_are_logged_once(caplog):
    caplog.set_level(logging.INFO)
    watched = WatchedTarget(Target("192.0.2.1", ProbeSettings()), "one/primary", fresh(0.0), 0.0)
    for matching in ((b"record",), (), (), (b"record",), (b"record",)):
        log_tlsa(watched, ProbeResult(Reason.OK, tlsa=(TlsaRecords("mx1.test", matching),)))
    target = "address=192.0.2.1 port=25 check=ehlo used_by=one/primary"
    assert caplog.messages == [
        f"event=tlsa_mismatch {target} hosts=mx1.test",
        f"event=tlsa_match {target}",
    ]


def test_each_pause_of_the_fresh_spellings_is_logged_once_with_its_cause(caplog):
    caplog.set_level(logging.INFO)
    watched = WatchedTarget(Target("192.0.2.1", ProbeSettings()), "one/primary", fresh(0.0), 0.0)
    untried = Spellings(Envelope("", "probe@check.example.com"))
    slow = spellings.paused(untried, PauseCause.SLOW, 0.0)
    refused = spellings.paused(slow, PauseCause.REFUSED, 700.0)
    for now, known in ((0.0, untried), (0.0, slow), (30.0, slow), (700.0, refused)):
        result = ProbeResult(Reason.OK, spellings=known)
        log_spelling_pause(watched, CheckKind.FAST, result, now)
        watched.state = step(watched.state, CheckKind.FAST, result, now, watched.target.settings)
    assert caplog.messages == [
        f"event=spellings_paused {watched.words} kind=fast cause=slow seconds=660",
        f"event=spellings_paused {watched.words} kind=fast cause=refused seconds=3600",
    ]
    assert {record.levelno for record in caplog.records} == {logging.INFO}
