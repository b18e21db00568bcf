"""Creates `Report` objects for small configurations, to test single validation rules."""

from collections.abc import Iterable

from rrdns.config.document import read_document
from rrdns.config.report import Report


def make_report(text: str = "{}", unsure: Iterable[str] = ()) -> Report:
    """Return an empty `Report` for a configuration's text."""
    document, problems = read_document("rrdns.yaml", text)
    assert problems == []
    return Report(document, unsure)


def said(report: Report) -> list[str]:
    """Return the problems so far, each as ``severity: message``, and forget them."""
    found = [f"{problem.severity}: {problem.message}" for problem in report.problems]
    report.problems.clear()
    return found
