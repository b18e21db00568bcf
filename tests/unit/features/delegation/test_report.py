from rrdns.features.delegation.report import (
    Code,
    Delegation,
    DelegationReport,
    Finding,
    PassedCheck,
    SkippedCheck,
    awaited,
    confirmed,
    document,
    line,
    report_of,
    suspicions,
)

LOST = Finding(Code.NOT_DELEGATED, "mx1.test", "no NS records", "Add them.")
UNRESOLVED = Finding(Code.MX_UNRESOLVED, "mx1.test", "NXDOMAIN", "Wait.")


def test_results_are_grouped_and_causes_come_first():
    passed, unchecked = PassedCheck("mx2.test", "resolves"), SkippedCheck("", "no resolver")
    report = report_of([UNRESOLVED, passed, LOST, unchecked, LOST])
    assert report == DelegationReport((LOST, UNRESOLVED), (unchecked,), (passed,))
    assert [line(passed), line(unchecked)] == ["mx2.test: resolves", "no resolver"]
    assert document(LOST) == {
        "code": "not-delegated",
        "subject": "mx1.test",
        "text": "no NS records",
        "remedy": "Add them.",
        "severity": "error",
    }


def test_a_finding_needs_two_rounds_and_ends_after_one():
    reworded = LOST._replace(text="other words")
    suspected = suspicions({}, DelegationReport((LOST,)), 0.0)
    assert confirmed((), {}, DelegationReport((LOST,)), 0.0) == ()
    assert confirmed((), suspected, DelegationReport((reworded, UNRESOLVED)), 10.0) == (reworded,)
    assert confirmed((LOST,), suspected, DelegationReport(), 10.0) == ()


def test_a_finding_is_not_confirmed_from_the_same_cache_entry():
    latest = DelegationReport(
        (Finding(Code.MX_WRONG_ADDRESS, "mx1.test", "", "", cached_seconds=60),)
    )
    suspected = suspicions(suspicions({}, latest, 100.0), latest, 150.0)
    assert confirmed((), suspected, latest, 160.0) == ()
    assert confirmed((), suspected, latest, 161.0) == latest.findings
    assert suspicions(suspected, DelegationReport(), 160.0) == {}


def test_a_foreign_address_does_not_wait_for_the_cache_entry_of_a_removed_node():
    foreign = Finding(Code.MX_WRONG_ADDRESS, "mx1.test", "", "")
    removed = foreign._replace(cached_seconds=3600)
    latest = DelegationReport((foreign, removed))
    suspected = suspicions(suspicions({}, DelegationReport((removed,)), 0.0), latest, 10.0)
    assert foreign in confirmed((), suspected, latest, 20.0)


def test_a_finding_stays_only_while_its_own_check_cannot_run():
    def after(subject, *codes):
        latest = DelegationReport(unchecked=(SkippedCheck(subject, "no reply", codes),))
        return confirmed((LOST, UNRESOLVED), {}, latest, 0.0)

    assert after("", *Code) == (LOST, UNRESOLVED)
    assert after("mx1.test", Code.MX_UNRESOLVED) == (UNRESOLVED,)
    assert after("mx2.test", *Code) == ()


def test_a_zone_is_awaited_only_before_its_first_delegation_and_while_mail_arrives():
    undelegated = [Delegation("mx1.test", is_ours=False), LOST]
    assert awaited(report_of(undelegated), ()) == ["mx1.test"]
    assert awaited(report_of(undelegated), {"mx1.test"}) == []
    assert awaited(report_of([*undelegated, UNRESOLVED]), ()) == []
    assert awaited(report_of([Delegation("test", is_ours=False), UNRESOLVED]), ()) == []
    assert awaited(report_of([Delegation("x1.test", is_ours=False), UNRESOLVED]), ()) == ["x1.test"]
    assert awaited(report_of([Delegation("mx1.test", is_ours=True)]), ()) == []
