"""Tests how the SMTP replies in a transaction check are judged."""

from dataclasses import replace

import pytest

from rrdns.health.transaction import judge_transaction
from rrdns.model.targets import Caution, Check, ProbeResult, Reason, Sample, TransactionSettings

GTUBE, EICAR = BOTH = tuple(Sample)
IMPLICIT = TransactionSettings(is_implicit=True)
PLAIN = TransactionSettings()
FULL = TransactionSettings(recipient="probe@example.com", samples=BOTH)
UNJUDGED = (Reason.INCONCLUSIVE, Caution.INCONCLUSIVE)


def judged(result, settings=FULL, refused_before=BOTH, check=Check.EHLO):
    outcome = judge_transaction(result, settings, check, refused_before)
    return outcome.reason, outcome.warning and outcome.warning.caution


@pytest.mark.parametrize(
    ("settings", "reason", "phase", "expected"),
    [
        (IMPLICIT, Reason.BUSY, "mail", (Reason.REFUSES_MAIL, None)),
        (IMPLICIT, Reason.BUSY, "starttls", (Reason.REFUSES_MAIL, None)),
        (IMPLICIT, Reason.REJECTED, "mail", (Reason.INCONCLUSIVE, None)),
        (IMPLICIT, Reason.TIMEOUT, "mail", (Reason.INCONCLUSIVE, None)),
        (IMPLICIT, Reason.BUSY, "banner", (Reason.INCONCLUSIVE, None)),
        (IMPLICIT, Reason.TLS, "tls", (Reason.INCONCLUSIVE, None)),
        (IMPLICIT, Reason.RATE_LIMITED, "mail", (Reason.RATE_LIMITED, None)),
        (PLAIN, Reason.REJECTED, "mail", UNJUDGED),
        (PLAIN, Reason.TIMEOUT, "mail", (Reason.STALLS, None)),
        (FULL, Reason.OK, None, (Reason.OK, None)),
        (FULL, Reason.REJECTED, "rcpt", (Reason.REFUSES_MAIL, None)),
        (FULL, Reason.PROTOCOL, "message", (Reason.REFUSES_MAIL, None)),
        (FULL, Reason.TIMEOUT, "message", (Reason.STALLS, None)),
        (FULL, Reason.GREYLISTED, "rcpt", (Reason.GREYLISTED, Caution.GREYLISTED)),
        (FULL, Reason.TLS, "tls", (Reason.TLS, None)),
        (FULL, Reason.BUSY, "banner", UNJUDGED),
        (FULL, Reason.LOCAL, "mail", UNJUDGED),
    ],
)
def test_a_transaction_that_ends_at_a_step(settings, reason, phase, expected):
    assert judged(ProbeResult(reason, phase), settings) == expected


def test_a_bad_greeting_counts_where_the_fast_check_cannot_see_it():
    assert judged(ProbeResult(Reason.BUSY, "banner"), check=Check.TCP) == (Reason.BUSY, None)


def test_an_accepted_sample_counts_only_if_the_node_refused_that_one_before():
    result = ProbeResult(Reason.OK, code=250, refused=(GTUBE,), accepted=(EICAR,))
    assert judged(result) == (Reason.UNFILTERED, None)
    assert judged(result, refused_before=[GTUBE]) == (Reason.OK, Caution.NEVER_REFUSED)
    alerting = replace(FULL, removes_unfiltered=False)
    assert judged(result, alerting) == (Reason.OK, Caution.UNFILTERED)


def test_a_rate_limit_on_the_second_sample_does_not_hide_the_first():
    result = ProbeResult(Reason.RATE_LIMITED, "mail", 450, accepted=(GTUBE,))
    assert judged(result) == (Reason.UNFILTERED, None)


def test_rspamd_may_greylist_a_sample_that_it_has_no_scanner_for():
    result = ProbeResult(Reason.BUSY, "message", 451, "4.7.1 Try again later", refused=(GTUBE,))
    assert judged(result, refused_before=[GTUBE]) == (Reason.GREYLISTED, Caution.GREYLISTED)
    assert judged(result) == (Reason.REFUSES_MAIL, None)
