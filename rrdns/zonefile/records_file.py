"""Parses the file of additional records that a configured zone names with its key `file`."""

from typing import TYPE_CHECKING

from rrdns.model import names
from rrdns.model.errors import Problem, Severity
from rrdns.model.names import Name
from rrdns.model.rrtypes import MX

if TYPE_CHECKING:
    from rrdns.zonefile.reader import FileRRset


def parse_zone_file(
    data: bytes | str,
    file: str,
    origin: Name,
    default_ttl_seconds: int,
) -> tuple[list["FileRRset"], list[Problem]]:
    """Return the RRsets that a file adds to the zone `origin`, and all problems.

    All `problems` from `read_zone` become errors, even warnings; its `remarks` stay warnings.
    `$INCLUDE` and `$GENERATE` are not allowed.
    """
    # Imported late, because most configurations have no records file.
    from rrdns.zonefile.reader import read_zone

    found = read_zone(data, file, origin, default_ttl_seconds=default_ttl_seconds)
    problems = [
        Problem(each.file, each.line, each.column, each.path, each.message)
        for each in found.problems
    ]
    problems += found.remarks
    inside = []
    for each in found.rrsets:
        if names.is_below(each.owner, origin):
            inside.append(each)
        else:
            zone = names.to_text(origin)
            message = f"{names.to_text(each.owner)} is outside the zone {zone}"
            problems.append(Problem(each.file, each.line, 1, "", message))
    problems += _missing_final_dot(inside, origin)
    return inside, sorted(problems, key=lambda problem: (problem.file != file, problem.line))


def _missing_final_dot(rrsets: list["FileRRset"], origin: Name) -> list[Problem]:
    """Report one name that ends in the zone's name twice; it is a warning if an MX is misplaced."""
    twice = origin[:-1] + origin
    doubled = [each for each in rrsets if names.is_below(each.owner, twice)]
    if not doubled:
        return []
    exchanges = [each for each in doubled if each.rrset.rrtype == MX]
    first = (exchanges or doubled)[0]
    message = (
        f"this name becomes {names.to_text(first.owner)} because the zone is appended: add a final"
        " dot to the name, or to its $ORIGIN"
    )
    severity = Severity.WARNING if exchanges else Severity.INFO
    return [Problem(first.file, first.line, 1, "", message, severity)]
