"""Messages about hosted zones: which records a profile replaced or could not add."""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from rrdns.config.lists.domains import MAX_REPORTED
from rrdns.config.report import Place, Report
from rrdns.model.errors import Problem, Severity
from rrdns.model.names import Name, Prefix, prefix_to_text, to_text
from rrdns.model.rrtypes import MX, type_text
from rrdns.model.zones import RRset


def first_remarks(problems: list[Problem]) -> list[Problem]:
    """Return at most `MAX_REPORTED` problems, plus a line with the total if there are more."""
    if len(problems) <= MAX_REPORTED:
        return problems
    # Put INFO notes last: thousands of zones may each have one, and would hide the warnings.
    problems = sorted(problems, key=lambda problem: problem.severity is Severity.INFO)
    message = (
        f"{len(problems)} messages about zone files in total; "
        f"only the first {MAX_REPORTED} are shown"
    )
    return [*problems[:MAX_REPORTED], replace(problems[MAX_REPORTED], message=message)]


def replaced_note(file: str, apex: Name, replaced: Mapping[tuple[Prefix, int], RRset]) -> Problem:
    """Return an INFO note listing the records of a zone that the profile replaced."""
    words = ", ".join(_replaced_words(replaced.items()))
    message = f"in {to_text(apex)} the profile's records replace {words}"
    return Problem(file, 1, 1, "", message, Severity.INFO)


def _replaced_words(replaced: Iterable[tuple[tuple[Prefix, int], RRset]]) -> Iterable[str]:
    for (owner, rrtype), rrset in replaced:
        where = prefix_to_text(owner) or "@"
        if rrtype == MX:
            for rdata in rrset.rdatas:
                yield f"{where} MX {int.from_bytes(rdata[:2], 'big')} {to_text(rdata[2:])}"
        else:
            yield f"{where} {type_text(rrtype)}"


def warn_of_left_out(
    own: Report, file: str, apex: Name, left_out: Iterable[tuple[Prefix, int]], profile: str
) -> None:
    """Add a warning to `own` for each profile record that conflicts with the file's zone."""
    for owner, rrtype in left_out:
        name = to_text(owner + apex)
        message = (
            f"the {type_text(rrtype)} of the profile {profile} at {name} is left out: the zone has"
            " records that conflict with it"
        )
        own.warning(Place(file, 1, 1), message)
