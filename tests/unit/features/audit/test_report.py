import pytest

from rrdns.features.audit import report
from rrdns.features.audit.codes import Code, Finding
from rrdns.features.audit.input_files import read_exceptions
from rrdns.features.audit.report import (
    Collector,
    allowed,
    entry,
    summary,
    worst_first,
)
from rrdns.model.names import from_text

GONE = Finding(Code.GONE, "It is gone.", "NXDOMAIN")
TTL = Finding(Code.TTL, "Too long.", "TTL 172800")
CUSTOMER = from_text("customer.test.")


def test_a_domain_is_a_document() -> None:
    assert entry(CUSTOMER, [TTL]) == {
        "domain": "customer.test",
        "findings": [
            {"code": "ttl", "severity": "info", "text": "Too long.", "seen": "TTL 172800"}
        ],
    }


def test_the_text_of_records_does_nothing_to_a_terminal() -> None:
    (finding,) = entry(CUSTOMER, [Finding(Code.SPF, "x", "v=spf1 \x1b]0;x\x07")])["findings"]
    assert finding["seen"] == "v=spf1 ?]0;x?"


def test_exceptions_are_left_out() -> None:
    exceptions, _ = read_exceptions(b"customer.test ttl", "")
    assert allowed(exceptions, entry(CUSTOMER, [GONE, TTL])) == entry(CUSTOMER, [GONE])


def test_the_summary_and_the_list_begin_with_the_worst() -> None:
    entries = [
        entry(from_text("c.test."), []),
        entry(from_text("b.test."), [TTL]),
        entry(from_text("a.test."), [TTL]),
        entry(from_text("d.test."), [GONE, TTL]),
    ]
    assert list(summary(entries).items()) == [("gone", 1), ("ttl", 3)]
    assert [each["domain"] for each in worst_first(entries)] == ["d.test", "a.test", "b.test"]


def test_a_collector_makes_the_report_of_an_audit() -> None:
    collector = Collector(started_at=1000.0)
    for name, findings in (("b.test.", [TTL]), ("a.test.", [GONE, TTL]), ("c.test.", [])):
        collector.add(entry(from_text(name), findings))
    assert collector.done == 3
    found = collector.report(completed_at=2000.0)
    assert (found.started_at, found.completed_at) == (1000.0, 2000.0)
    assert (found.domains, found.domains_with_findings) == (3, 2)
    assert list(found.counts.items()) == [("gone", 1), ("ttl", 2)]
    assert [each["domain"] for each in found.entries] == ["a.test", "b.test"]


def test_of_very_many_bad_domains_the_worst_are_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(report, "MAX_ENTRIES", 100)
    collector = Collector(started_at=0.0)
    for number in range(200):
        collector.add(entry(from_text(f"d{number}.test."), [TTL]))
    collector.add(entry(CUSTOMER, [GONE]))
    found = collector.report(completed_at=1.0)
    assert len(found.entries) == 100
    assert found.entries[0]["domain"] == "customer.test"
    assert found.counts == {"gone": 1, "ttl": 200}


def test_a_count_that_was_not_saved_comes_from_the_entries() -> None:
    entries = [entry(CUSTOMER, [GONE, TTL])]
    saved = report.AuditReport(0.0, 1.0, 9, 7, {Code.TTL: 7}, entries)
    assert list(saved.with_all_counts().counts.items()) == [(Code.GONE, 1), (Code.TTL, 7)]
