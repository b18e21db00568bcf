"""The keys of the section `audit`, and their mapping to `AuditSettings`."""

import posixpath
from typing import Annotated

from rrdns.config import hostnames, scalars
from rrdns.config.fields import FilePath
from rrdns.config.scalars import DAY_SECONDS
from rrdns.config.schema_reader import Model, PlainValidator
from rrdns.features.audit.model import AuditSettings
from rrdns.model.endpoints import Endpoint

_DEFAULTS = AuditSettings()


class AuditModel(Model):
    """`audit`: how often and through which resolver the public DNS is queried."""

    resolver: Annotated[Endpoint, PlainValidator(scalars.resolver)] | None = None
    interval: Annotated[float, PlainValidator(scalars.duration(60, 365 * DAY_SECONDS))] = (
        _DEFAULTS.interval_seconds
    )
    rate: Annotated[int, PlainValidator(scalars.whole_number(1, 10_000))] = (
        _DEFAULTS.queries_per_second
    )
    spf_include: Annotated[bytes, PlainValidator(hostnames.spf_include)] | None = None
    exceptions: FilePath = "audit-exceptions.txt"
    file: FilePath | None = None


def audit_settings(audit: AuditModel, directory: str) -> AuditSettings:
    """Return the settings; paths are relative to `directory`, that of the configuration."""
    return AuditSettings(
        resolver=audit.resolver,
        interval_seconds=audit.interval,
        queries_per_second=audit.rate,
        spf_include=audit.spf_include,
        exceptions_file=posixpath.join(directory, audit.exceptions),
        domains_file=None if audit.file is None else posixpath.join(directory, audit.file),
    )
