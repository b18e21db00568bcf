"""Times as BIND writes them into key files: YYYYMMDDHHMMSS, in UTC."""

from datetime import UTC, datetime

_FORM = "%Y%m%d%H%M%S"


def from_stamp(text: str) -> int:
    """Parse YYYYMMDDHHMMSS (UTC) into unix seconds; raises ValueError."""
    if len(text) != 14 or not text.isdecimal() or not text.isascii():
        raise ValueError(f"{text!r} is not a valid time: use the form YYYYMMDDHHMMSS")
    try:
        found = int(datetime.strptime(text, _FORM).replace(tzinfo=UTC).timestamp())
    except ValueError:
        found = -1
    if found < 0:
        raise ValueError(f"{text!r} is not a valid time")
    return found


def stamp(unix_time: int) -> str:
    """Format unix seconds as YYYYMMDDHHMMSS (UTC)."""
    return datetime.fromtimestamp(unix_time, UTC).strftime(_FORM)
