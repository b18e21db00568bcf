"""Parses the file of additional records that a configured zone names with its key `file`."""

from rrdns.model import names
from rrdns.model.errors import Problem, Severity
from rrdns.model.names import Name
from rrdns.model.rrtypes import MX
lazy from rrdns.zonefile.reader import FileRRset, read_zone


def parse_zone_file(
    data: bytes | str,
    file: str,
    origin: Name,
    default_ttl_seconds: int,
) -> tuple[list[FileRRset], list[Problem]]:
    """Return the RRsets that a file adds to the zone `origin`, and all problems.

    All `problems` from `read_zone` become errors, even warnings; its `remarks` stay warnings.
    `$INCLUDE` and `$GENERATE` are not allowed.
    """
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


def _missing_final_dot(rrsets: list[FileRRset], origin: Name) -> list[Problem]:
    """Report one name that ends in the zone's name twice; it is a warning if it misdirects mail."""
    if origin == names.ROOT:
        return []
    owners = {each.owner for each in rrsets}
    of_mail: list[tuple[Name, FileRRset]] = []
    for each in rrsets:
        if each.rrset.rrtype == MX:
            # A wildcard would give the mistyped MX host an address, so nothing else reports it.
            exchanges = (rdata[2:].lower() for rdata in each.rrset.rdatas)
            of_mail.append((each.owner, each))
            of_mail += [(name, each) for name in exchanges if name not in owners]
    of_all = [(each.owner, each) for each in rrsets]
    for severity, candidates in ((Severity.WARNING, of_mail), (Severity.INFO, of_all)):
        for name, each in candidates:
            if names.is_below(name, origin[:-1] + origin):
                message = (
                    f"this name becomes {names.to_text(name)} because the zone is appended: add a"
                    " final dot to the name, or to its $ORIGIN"
                )
                return [Problem(each.file, each.line, 1, "", message, severity)]
    return []
