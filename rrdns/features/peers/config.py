"""Reads the secret that authenticates requests between peers."""

from rrdns.config.report import Report
from rrdns.config.sources import SourceFile

_MIN_SECRET_BYTES = 16


def read_secret(report: Report, file: SourceFile) -> bytes | None:
    """Return the content of `peers.secret_file` without white space, or None after an error."""
    place = report.at("peers", "secret_file")
    if file.failure is not None:
        report.error(place, f"cannot read {file.shown}: {file.failure}")
        return None
    # Strip white space, because the peers' copies of the file may differ in their line endings.
    secret = b"".join(file.data.split())
    if len(secret) < _MIN_SECRET_BYTES:
        report.error(
            place,
            f"the secret in {file.shown} has fewer than {_MIN_SECRET_BYTES} characters:"
            " create one with `openssl rand -base64 32`",
        )
        return None
    return secret
