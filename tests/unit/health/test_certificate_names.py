"""Tests that with `verify`, a certificate is judged separately for each host name."""

from support.worlds.assessments import fast_step, fresh

from rrdns.model.targets import (
    Dane,
    ProbeResult,
    ProbeSettings,
    Reason,
    TlsaRecords,
    Verdict,
)

VERIFY = ProbeSettings(verify=True)


def run(*validities, settings=VERIFY, tlsa=()):
    state = fresh(0.0)
    for validity in validities:
        reason = Reason.TLS if False in validity.values() else Reason.OK
        result = ProbeResult(reason, tlsa=tlsa, verified=tuple(validity.items()))
        state = fast_step(state, result, 1.0, settings)
    assert state.verdict is Verdict.UP
    return state.assessment.invalid_for


GOOD, BAD, SILENT = ({"mx1": True, "mx2": each} for each in (True, False, None))


def test_fall_and_rise_apply_to_each_name() -> None:
    assert run(BAD) == set()
    assert run(BAD, BAD) == run(BAD, BAD, GOOD, GOOD) == {"mx2"}
    assert run(BAD, BAD, GOOD, GOOD, GOOD) == set()


def test_a_name_without_an_answer_keeps_its_state() -> None:
    assert run(SILENT, SILENT) == set()
    assert run(BAD, SILENT, BAD, SILENT, SILENT, SILENT) == {"mx2"}


def test_a_name_that_a_reload_removed_is_forgotten() -> None:
    assert run(BAD, BAD, {"mx1": True}) == set()


def test_name_and_tlsa_records_must_both_match() -> None:
    both = ProbeSettings(verify=True, dane=Dane.REQUIRE)
    tlsa = TlsaRecords("mx1", ()), TlsaRecords("mx2", (b"x",))
    assert run(BAD, BAD, settings=both, tlsa=tlsa) == {"mx1", "mx2"}
