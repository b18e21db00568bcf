from dataclasses import replace
from types import SimpleNamespace

from support.stages.web import FakeBackend, tcp_client
from support.worlds.views import UNIX_NOW, cluster

from rrdns.features.audit import web as audit_module
from rrdns.features.audit.report import AuditReport
from rrdns.features.audit.web import Audit
from rrdns.status.feature_status import FeatureStatus

ENTRY = {
    "domain": "customer.test",
    "findings": [
        {"code": "gone", "severity": "error", "text": "<b>Gone</b> `mx`", "seen": "NXDOMAIN"},
        {"code": "ttl", "severity": "info", "text": "Long.", "seen": "TTL 99999"},
    ],
}
REPORT = AuditReport(UNIX_NOW - 3600, UNIX_NOW - 60, 1200, 1, {"gone": 1, "ttl": 1}, [ENTRY])


def _page(audit: Audit, wanted: str = "") -> str:
    return "".join(audit_module.render(audit, wanted, UNIX_NOW))


def test_the_page_shows_the_report() -> None:
    assert "set audit.resolver" in _page(Audit())
    assert "not complete yet. In progress: 1,234 domains" in _page(Audit(wanted=True, done=1234))
    page = _page(Audit(True, REPORT))
    assert "1,200 domains were checked 1m ago; 1 of them have findings." in page
    assert "&lt;b&gt;Gone&lt;/b&gt; <code>mx</code>" in page
    assert '<span class="state down">gone</span>' in page


def test_a_customer_can_be_looked_up() -> None:
    audit = Audit(True, REPORT)
    assert "Long." in _page(audit, "customer")
    assert "Long." not in _page(audit, "other")
    assert 'value="&quot;&gt;"' in _page(audit, '">')


def test_of_many_domains_the_worst_are_shown() -> None:
    many = replace(REPORT, entries=[ENTRY] * (audit_module.MAX_ROWS + 1))
    page = _page(Audit(True, many))
    assert f"The worst {audit_module.MAX_ROWS} of {audit_module.MAX_ROWS + 1} domains" in page
    assert page.count("Long.") == audit_module.MAX_ROWS


async def test_the_audit_is_a_page_and_json() -> None:
    status = FeatureStatus(metrics=audit_module.metrics(REPORT))
    backend = FakeBackend(replace(cluster(), features=(status,)))
    backend.features["audit"] = SimpleNamespace(audit=Audit(True, REPORT, 5))
    async with tcp_client(backend) as session:
        async with session.get("/audit?domain=CUSTOMER.test") as response:
            assert response.content_type == "text/html"
            assert "Long." in await response.text()
        async with session.get("/api/v1/audit") as response:
            assert await response.json() == {
                "started": REPORT.started_at,
                "completed": REPORT.completed_at,
                "audited": 1200,
                "under_way": 5,
                "domains": [ENTRY],
                "summary": {"gone": 1, "ttl": 1},
            }
        async with session.get("/metrics") as response:
            text = await response.text()
            assert 'rrdns_audit_domains{code="gone"} 1.0\n' in text
            assert 'rrdns_audit_domains{code="mx-foreign"} 0.0\n' in text
    assert audit_module.document(Audit())["completed"] is None
