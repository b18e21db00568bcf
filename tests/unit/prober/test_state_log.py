"""Tests that a TLSA mismatch is logged with `dane: warn`, where it changes no state."""

import logging

from support.worlds.assessments import fresh

from rrdns.health.watched import WatchedTarget
from rrdns.model.targets import ProbeResult, ProbeSettings, Reason, Target, TlsaRecords
from rrdns.prober.state_log import log_tlsa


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
