"""The benchmark's report: goal outcomes, the summary, saved results and the chart."""

import xml.etree.ElementTree as ElementTree
from dataclasses import replace
from pathlib import Path

import pytest

from bench.measure.machine import is_busy, machine, version_in
from bench.report.chart import chart, full_scale
from bench.report.explanations import EXPLANATIONS
from bench.report.goals import GOALS, Goal, Verdict, outcomes
from bench.report.results import (
    UNEXPLAINED,
    Report,
    load,
    markdown,
    save,
    unexplained,
    write_results,
)
from bench.report.summary import summary
from bench.report.tables import Headline, Section

SVG = "{http://www.w3.org/2000/svg}"
MIX = Section(
    "mix",
    "UDP, at full load",
    ["| a |"],
    {"rrdns/gdnsd": 1.01, "rrdns/nsd": 0.9, "rrdns/powerdns": 0.5},
    {"rrdns": 3.0, "nsd": 4.0},
    {"rrdns/gdnsd": (0.97, 1.04), "rrdns/nsd": (0.86, 0.95)},
)
OTHERS = (
    Section("closed", "Closed", ["c"], {"rrdns/gdnsd": 1.1}, spreads={"rrdns/gdnsd": (1.05, 1.2)}),
    Section("domains", "Domains", ["d"], {"start": 0.5, "memory": 1.5}),
)
FILTERS = Section(
    "filters", "Filters", ["| b |"], headlines=[Headline("Removed", {"rrdns": "2 of 2"}, "A note.")]
)


def _report(*sections: Section, quick: bool = False) -> Report:
    versions = {"nsd": "4.6.1"}
    conditions = "2026-11-21", "A CPU", "1.2.3", "abc", versions, 0.5, ["bind"]
    return Report(*conditions, 5, 2.0, quick, [*sections])


def _parts(report: Report) -> dict[str, str]:
    """Return the text of results.md by heading."""
    parts = "\n".join(markdown(report, charted=True)).split("\n## ")
    return dict(part.partition("\n")[::2] for part in parts)


@pytest.mark.parametrize(
    ("key", "name", "samples", "verdict"),
    [
        ("growth", "cpu", [6, 9, 12, 18, 24], Verdict.MET),
        ("growth", "cpu", [8, 11, 13, 15, 29], Verdict.WITHIN_SPREAD),
        ("growth", "cpu", [1, 12.5, 13, 15, 29], Verdict.MISSED),
        ("growth", "cpu", [6, 12.5, 13], Verdict.MISSED),
        ("loops", "ratio", [1.8], Verdict.MET),
        ("loops", "ratio", [1.4, 1.5, 1.6, 1.75, 1.8], Verdict.WITHIN_SPREAD),
        ("loops", "ratio", [1.4, 1.5, 1.6, 1.65, 1.8], Verdict.MISSED),
    ],
)
def test_a_goal_is_within_the_spread_only_if_a_quartile_meets_its_limit(
    key: str, name: str, samples: list[float], verdict: Verdict
) -> None:
    (outcome,) = outcomes([Section(key, "", []).with_samples({name: samples})])
    assert outcome.verdict is verdict


def test_a_value_is_not_rounded_to_its_limit() -> None:
    goal = Goal("time", "a.b", 2.0, " ms", 1)
    assert (goal.bound, goal.shown(2.04), goal.shown(2.3)) == (
        "at most 2.0 ms",
        "2.04 ms",
        "2.3 ms",
    )


def test_goals_are_unique_and_every_explanation_belongs_to_one() -> None:
    figures = {goal.figure for goal in GOALS}
    assert len(figures) == len(GOALS)
    assert set(EXPLANATIONS) <= figures


def test_no_goal_is_a_time_which_would_hold_only_for_one_processor() -> None:
    # The check intervals determine the time of a failover.
    assert {goal.unit for goal in GOALS if goal.figure != "fleet.seconds"} <= {"", "%", " MB"}


def test_the_report_opens_with_the_summary_and_lists_each_goal_under_its_verdict() -> None:
    parts = _parts(_report(MIX, FILTERS, *OTHERS))
    assert list(parts) == [
        *("# Benchmark results", "Summary", "Conditions"),
        *("Goals missed", "Goals within the spread", "Goals met", MIX.title, "Filters"),
        *("Closed", "Domains"),
    ]
    assert "Goals: 1 met, 1 within the spread, 2 missed." in parts["Conditions"]
    close = parts["Goals within the spread"]
    assert "| CPU ratio to gdnsd | at most 1.00 | 1.01 (0.97 to 1.04) |" in close
    assert any(text in close for text in EXPLANATIONS.values())
    assert "fastest other server | at most 1.00 | 0.50 |" in parts["Goals met"]


def test_a_floor_is_never_a_goal_met_but_can_be_missed() -> None:
    figures = {"broken/rrdns": 36, "working/rrdns": 0, "broken/rrdns + samples": 0}
    parts = _parts(_report(replace(FILTERS, figures=figures)))
    assert "Goals: 0 met, 0 within the spread, 1 missed." in parts["Conditions"]
    assert parts["Floors against regressions"].count("[Filters]") == 2
    assert "rrdns + samples: **0**" in parts["Goals missed"]


def test_the_report_says_that_cpu_is_compared_without_health_checks() -> None:
    parts = _parts(_report(MIX))
    assert "`check: none`" in parts["Summary"]


def test_a_missed_goal_shows_its_explanation_or_that_it_has_none() -> None:
    cpu, memory = _parts(_report(*OTHERS))["Goals missed"].strip().splitlines()
    assert "CPU ratio to gdnsd: **1.10 (1.05 to 1.20)**, goal at most 1.00." in cpu
    assert cpu.endswith(EXPLANATIONS["closed.rrdns/gdnsd"])
    assert memory.endswith(UNEXPLAINED)
    assert unexplained(_report(*OTHERS)) == ["domains.memory"]


def test_the_summary_starts_with_the_filters_and_numbers_its_notes() -> None:
    lines = summary([MIX, FILTERS])
    assert lines[0] == "| measurement | rrdns | gdnsd | PowerDNS | NSD |"
    assert lines[2:4] == [
        "| Removed [1] | 2 of 2 | - | - | - |",
        "| CPU per UDP query at full load [2] | 3.0 µs | ratio 1.01 | ratio 0.50 | ratio 0.90 |",
    ]
    assert lines[-1].startswith("1. A note.\n2. ")


@pytest.mark.parametrize(
    ("usual", "at_a_fixed_rate", "words"),
    [
        ((0.8, 0.9), (1.02, 1.1), "on a par with gdnsd"),
        ((0.8, 0.9), (0.9, 0.99), "lower than with gdnsd"),
        ((1.1, 1.2), (1.02, 1.1), "higher than with gdnsd"),
    ],
)
def test_every_udp_load_counts_in_the_comparison_with_gdnsd(
    usual: tuple[float, float], at_a_fixed_rate: tuple[float, float], words: str
) -> None:
    spreads = {"mix": usual, "closed": usual, "fixed": at_a_fixed_rate}
    loads = [replace(MIX, key=key, spreads={"rrdns/gdnsd": one}) for key, one in spreads.items()]
    assert words in "\n".join(summary(loads))
    assert words not in "\n".join(summary(loads[:2]))


def test_the_report_states_the_conditions_of_the_run() -> None:
    parts = _parts(_report(MIX))
    for words in (
        "2026-11-21: rrdns 1.2.3 at commit abc; NSD 4.6.1",
        "A CPU; load average 0.5",
        "median of 5 rounds of 2 s",
        "not measured: BIND",
        "(results.svg)",
    ):
        assert words in parts["Conditions"]
    assert not parts["# Benchmark results"].strip()


def test_a_quick_run_says_so_and_a_report_has_no_empty_tables() -> None:
    text = "\n".join(markdown(_report(Section("other", "T", ["x"]), quick=True), charted=False))
    assert "quick run" in text
    assert not any(words in text for words in ("Goals", "Summary", "svg", "|"))


def test_a_saved_report_renders_the_same_text(tmp_path: Path) -> None:
    report = _report(MIX, FILTERS, Section("failover", "T", ["x"], {"gdnsd": float("inf")}))
    report.unfinished["tcp"] = "timed out"
    save(report, tmp_path / "results.json")
    assert _parts(load(tmp_path / "results.json")) == _parts(report)


def test_results_are_written_with_a_chart_where_there_is_something_to_draw(tmp_path: Path) -> None:
    assert [path.name for path in write_results(_report(MIX), tmp_path)] == [
        "results.md",
        "results.svg",
    ]
    assert "A CPU; 2026-11-21" in (tmp_path / "results.svg").read_text()
    assert len(write_results(_report(Section("other", "T", [])), tmp_path / "more")) == 1


def test_a_bar_is_as_long_as_its_value_and_one_far_above_the_rest_is_broken() -> None:
    values = {"echo": 1.0, "rrdns": 2.0, "nsd & co": 4.0, "powerdns": 700.0}
    drawn = ElementTree.fromstring(chart("Title", {"Mix": values}, "Footer"))
    bars = {
        bar.get("class"): float(bar.get("width", ""))
        for bar in drawn.iter(f"{SVG}rect")
        if bar.get("class") != "page"
    }
    assert bars["ours"] == pytest.approx(2 * bars["limit"], abs=0.2)
    widths = [float(bar.get("width", "")) for bar in drawn.iter(f"{SVG}rect")]
    assert widths[-1] == widths[-2] == pytest.approx(4 * bars["limit"], abs=0.2)
    assert len(list(drawn.iter(f"{SVG}path"))) == 1
    words = [text.text for text in drawn.iter(f"{SVG}text")]
    assert words[0] == "Title"
    assert {"Mix", "nsd & co", "4.00", "700.00", "Footer"} <= set(words)


def test_bars_of_one_size_are_all_whole() -> None:
    assert full_scale({"a": 3.0, "b": 3.5}) == 3.5
    assert full_scale({"a": 3.0}) == 3.0


def test_a_machine_is_busy_above_half_of_its_cores(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("os.cpu_count", lambda: 4)
    assert [is_busy(load) for load in (0.0, 2.0, 2.1)] == [False, False, True]


def test_the_machine_is_described_without_its_host_name() -> None:
    assert " cores, Linux " in machine()
    assert version_in("NSD version 4.6.1\nWritten by") == "4.6.1"
    assert version_in("gdnsd: invalid option") is None
