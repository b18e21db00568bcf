"""Parses the file of DNS cookie secrets: 32 hex digits per line, the format of BIND and Knot."""

import re

from rrdns.config.report import Place, Report
from rrdns.config.sources import SourceFile

_SECRET = re.compile(rb"[0-9A-Fa-f]{32}")


def read_secrets(report: Report, place: Place, file: SourceFile) -> tuple[bytes, ...]:
    """Return the secrets in a file; the first one signs cookies, and '#' starts a comment.

    Errors give a line's number but do not quote the line, because it may contain a secret.
    """
    if file.failure is not None:
        report.error(place, f"cannot read {file.shown}: {file.failure}")
        return ()
    secrets = []
    faulty = False
    for number, line in enumerate(file.data.split(b"\n"), 1):
        text = line.partition(b"#")[0].strip()
        if not text:
            continue
        if _SECRET.fullmatch(text):
            secrets.append(bytes.fromhex(text.decode("ascii")))
        else:
            faulty = True
            report.error(Place(file.shown, number, 1, ""), "a secret must be 32 hexadecimal digits")
    if not secrets and not faulty:
        report.error(place, f"{file.shown} has no secret: write 32 hexadecimal digits into it")
    return tuple(secrets)
