"""Tests that problems have a file position, and that follow-up errors are suppressed."""

from support.worlds.reports import make_report, said

from rrdns.config.report import Place

TEXT = "nodes:\n  one: {primary: 192.0.2.1}\nzones: {}\n"


def test_a_place_is_the_longest_part_of_a_path_that_the_file_has() -> None:
    report = make_report(TEXT)
    assert report.at("nodes", "one", "secondary") == Place("rrdns.yaml", 2, 3, "nodes.one")
    assert report.at_key("nodes", "one") == Place("rrdns.yaml", 2, 3, "nodes.one")
    assert str(report.at("nodes", "one")) == "nodes.one (line 2)"
    assert str(Place("domains.txt", 7, 1)) == "domains.txt:7"


def test_only_errors_make_it_fail() -> None:
    report = make_report(TEXT)
    report.info(report.at("zones"), "noted")
    report.warning(report.at("zones"), "odd")
    assert not report.failed
    report.error(report.at("zones"), "wrong")
    assert report.failed
    assert said(report) == ["info: noted", "warning: odd", "error: wrong"]


def test_an_item_in_an_omitted_section_is_not_reported_as_missing() -> None:
    report = make_report(TEXT, unsure=["nodes"])
    report.error(report.at("zones"), "no such node", needs=["zones", "nodes"])
    report.warning(report.at("zones"), "no such node", needs=["nodes"])
    assert said(report) == []
    report.error(report.at("zones"), "no such zone", needs=["zones"])
    assert said(report) == ["error: no such zone"]


def test_problems_are_sorted_with_the_configuration_first() -> None:
    report = make_report(TEXT)
    places = [Place("b.txt", 2, 1), Place("a.txt", 9, 1), Place("b.txt", 1, 1)]
    for place in (*places, report.at("zones"), report.at("nodes")):
        report.error(place, "wrong")
    assert [(problem.file, problem.line) for problem in report.sorted()] == [
        ("rrdns.yaml", 1),
        ("rrdns.yaml", 3),
        ("b.txt", 1),
        ("b.txt", 2),
        ("a.txt", 9),
    ]
