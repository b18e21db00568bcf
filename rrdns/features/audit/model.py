"""The settings of the audit."""

from dataclasses import dataclass

from rrdns.model.endpoints import Endpoint
from rrdns.model.names import Name
from rrdns.model.settings import Section


@dataclass(frozen=True, slots=True)
class AuditSettings:
    """The section `audit`; paths are absolute.

    Without a `resolver` the server runs no periodic audit. `domains_file` lists domains whose DNS
    is hosted elsewhere.
    """

    resolver: Endpoint | None = None
    interval_seconds: float = 86_400.0
    queries_per_second: int = 10
    spf_include: Name | None = None
    exceptions_file: str | None = None
    domains_file: str | None = None


AUDIT = Section("audit", AuditSettings())
