"""Validation of the configuration's `audit` section."""

from rrdns.config.validation import check
from rrdns.features.audit.model import AuditSettings
from rrdns.features.audit.schema import AuditModel, audit_settings
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import from_text


def read(keys: str) -> AuditSettings:
    checked = check("rrdns.yaml", f"audit: {{{keys}}}\n")
    assert checked.problems == []
    return audit_settings(checked.root.audit, "/etc/rrdns")


def test_without_a_resolver_the_server_sends_no_queries() -> None:
    settings = audit_settings(AuditModel(), "/etc/rrdns")
    assert settings == AuditSettings(exceptions_file="/etc/rrdns/audit-exceptions.txt")


def test_paths_are_relative_to_the_configuration() -> None:
    keys = "resolver: 192.0.2.1, interval: 1h, rate: 200, spf_include: spf.example.com"
    assert read(f"{keys}, exceptions: /srv/known.txt, file: others.txt") == AuditSettings(
        resolver=Endpoint("192.0.2.1", 53),
        interval_seconds=3600,
        queries_per_second=200,
        spf_include=from_text("spf.example.com."),
        exceptions_file="/srv/known.txt",
        domains_file="/etc/rrdns/others.txt",
    )
