"""`rrdns status --check` reports the certificates that stop mail, and no others."""

from dataclasses import replace

import pytest
from support.worlds.assessments import Assessed
from support.worlds.views import APEX, UNIX_NOW, host, make_view, member, state

from rrdns.cli.monitoring_plugin import check
from rrdns.model.names import from_text
from rrdns.model.targets import Check, ProbeResult, Reason, TlsaRecords, TlsSession, Verdict
from rrdns.status.entries import status

DAY = 86400
RECORD = b"\3\1\1" + bytes(32)
PASSED = ProbeResult(Reason.OK, tested=("tcp", "banner", "ehlo", "starttls"))
MATCH = replace(PASSED, tlsa=(TlsaRecords("mx1.example.com", (RECORD,)),))
MISMATCH = replace(PASSED, tlsa=(TlsaRecords("mx1.example.com", ()),))
FOR_ANOTHER_HOST = replace(PASSED, tlsa=(TlsaRecords("mx2.example.com", ()),))
NO_RECORD = "certificate matches no TLSA record (see `rrdns tlsa`)"


def expires(days, lifetime_days=90):
    session = TlsSession(None, None, (), UNIX_NOW + days * DAY, lifetime_days * DAY)
    return replace(PASSED, tls=session)


def view_of(*results, nodes="abc", verify=True, signed=APEX, **changes):
    members = [
        member(nodes[index], "primary", f"192.0.2.{index}", check=Check.STARTTLS, verify=verify)
        for index in range(len(results))
    ]
    states = {
        each.target.key: state(Verdict.UP, result)
        for each, result in zip(members, results, strict=True)
    }
    mx1 = replace(host("mx1.example.com.", *members), tlsa=(RECORD,))
    view = make_view(mx1, states=states, **changes)
    config = replace(view.config, signed=frozenset({signed}))
    return replace(view, config=config, snapshot=replace(view.snapshot, signed={signed: None}))


def checked(view):
    """Return the exit status, and the parts of the line that are about certificates."""
    code, line = check(lambda: status(view))
    return code, [part for part in line.partition(" | ")[0].split("; ") if "certificate" in part]


@pytest.mark.parametrize(
    ("days", "lifetime_days", "shown"),
    [(14.1, 90, None), (13.9, 90, "13d"), (1.6, 6, None), (1.4, 6, "1d"), (-30, 1000, None)],
)
def test_expiry_is_reported_at_the_limits_of_the_alert(days, lifetime_days, shown):
    expected = (1, [f"certificate expires: a in {shown}"]) if shown else (0, [])
    assert checked(view_of(expires(days, lifetime_days))) == expected


def test_each_node_is_named_once_and_the_most_urgent_first():
    view = view_of(expires(5), expires(2), expires(9), nodes="abb")
    assert checked(view) == (1, ["certificate expires: b in 2d, a in 5d"])


def test_expiry_stops_no_mail_without_verify():
    assert checked(view_of(expires(2), verify=False)) == (0, [])


@pytest.mark.parametrize(
    ("results", "expected"),
    [
        ((MATCH, MATCH), (0, [])),
        ((MATCH, FOR_ANOTHER_HOST), (0, [])),
        ((MATCH, MISMATCH), (1, [f"{NO_RECORD}: b"])),
        ((None, MISMATCH), (1, [f"{NO_RECORD}: b"])),
        ((MISMATCH, MISMATCH), (2, [f"{NO_RECORD}: a, b"])),
    ],
)
def test_a_tlsa_mismatch_is_critical_if_no_node_is_left(results, expected):
    assert checked(view_of(*results)) == expected


def test_a_mismatch_stops_no_mail_in_an_unsigned_zone_below_a_signed_one():
    assert checked(view_of(MISMATCH, signed=from_text("com."))) == (0, [])


def test_a_mismatch_stops_no_mail_after_dnssec_was_withdrawn():
    view = view_of(MISMATCH)
    assert checked(replace(view, snapshot=replace(view.snapshot, signed={}))) == (0, [])


@pytest.mark.parametrize("result", [MISMATCH, expires(2)])
def test_the_certificate_of_a_node_that_is_out_does_not_count(result):
    assert "concerns" not in status(view_of(result, MATCH, out={"192.0.2.0": Assessed.DOWN}))


def test_a_tlsa_mismatch_is_critical_if_the_only_matching_node_is_out():
    view = view_of(MATCH, MISMATCH, MISMATCH, out={"192.0.2.0": Assessed.DOWN})
    assert checked(view) == (2, [f"{NO_RECORD}: b, c"])
