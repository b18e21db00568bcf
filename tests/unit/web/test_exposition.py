"""Tests that /metrics has all samples, encoded in slices and in the requested format."""

from dataclasses import replace

import pytest
from prometheus_client import CollectorRegistry, ProcessCollector
from prometheus_client.core import Metric
from prometheus_client.exposition import choose_encoder
from prometheus_client.openmetrics.parser import (
    text_string_to_metric_families as parse_openmetrics,
)
from prometheus_client.parser import text_string_to_metric_families as parse_text
from prometheus_client.registry import Collector
from support.wire.metrics_page import page, samples
from support.worlds.views import NO_TRAFFIC, cluster, host, make_view, member, state

from rrdns.model.targets import ProbeResult, Reason, Verdict
from rrdns.status.view import View, in_rotation, uses
from rrdns.web.exposition import SLICE, Exposition
from rrdns.web.metric_family import Scrape
from rrdns.web.metrics import FAMILIES

OPENMETRICS = "application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5"


def test_both_formats_say_the_same() -> None:
    view = cluster()

    def values(families: object) -> set[tuple[str, tuple[tuple[str, str], ...], float]]:
        return {
            (sample.name, tuple(sorted(sample.labels.items())), sample.value)
            for family in families  # type: ignore[attr-defined]
            if family.name.startswith("rrdns_")
            for sample in family.samples
        }

    text = values(parse_text(page(view)))
    openmetrics = parse_openmetrics(page(view, OPENMETRICS))  # type: ignore[no-untyped-call]
    assert text == values(openmetrics)
    assert len(text) > 60


@pytest.mark.parametrize(
    ("accept", "content_type"),
    [
        ("", "text/plain; version=0.0.4; charset=utf-8"),
        ("*/*", "text/plain; version=0.0.4; charset=utf-8"),
        ("text/plain;version=abc", "text/plain; version=0.0.4; charset=utf-8"),
        ("application/openmetrics-text;version=x.y", "text/plain; version=0.0.4; charset=utf-8"),
        ("application/openmetrics-text;version=2.0.0", "text/plain; version=0.0.4; charset=utf-8"),
        ("application/openmetrics-text;q=0", "text/plain; version=0.0.4; charset=utf-8"),
        ("application/openmetrics-text;q=x", "text/plain; version=0.0.4; charset=utf-8"),
        (
            "application/openmetrics-text;q=0.2, text/plain;q=0.9",
            "text/plain; version=0.0.4; charset=utf-8",
        ),
    ],
)
def test_the_format_is_text_unless_another_is_requested(accept: str, content_type: str) -> None:
    assert Exposition().render(cluster(), accept)[0] == content_type


def test_openmetrics_is_given_when_requested() -> None:
    content_type, slices = Exposition().render(cluster(), OPENMETRICS)
    assert content_type.startswith("application/openmetrics-text; version=1.0.0")
    body = b"".join(slices)
    assert body.endswith(b"\n# EOF\n")
    assert body.count(b"# EOF") == 1


@pytest.mark.parametrize(
    "accept",
    [
        "",
        OPENMETRICS,
        "text/plain;version=1.0.0;escaping=dots",
        "application/openmetrics-text;version=1.0.0;escaping=values",
        "text/plain;version=1.0.0;escaping=allow-utf-8",
    ],
)
def test_samples_are_written_as_the_library_writes_them(accept: str) -> None:
    odd = {("%s <0> {1}", 'é \\ " \n'): 12_345_678, ("b", "<1>"): 0.25, ("c", ""): float("inf")}
    view = replace(cluster(), traffic=replace(NO_TRAFFIC, leads=odd))
    scrape = Scrape(view, uses(view.config), in_rotation(view))
    encode, _ = choose_encoder(accept)
    wanted = ""
    for family in FAMILIES:
        registry = CollectorRegistry()
        registry.register(Given(family.metric(family.rows(scrape))))
        wanted += encode(registry).decode().removesuffix("# EOF\n")
    assert page(view, accept).startswith(wanted)


class Given(Collector):
    def __init__(self, metric: Metric) -> None:
        self._metric = metric

    def collect(self) -> list[Metric]:
        return [self._metric]


def test_this_process_is_measured() -> None:
    assert samples(cluster(), "process_open_fds")[""] > 0


@pytest.mark.parametrize("hidden", ["/proc/stat", "/proc/"])
def test_the_page_is_valid_where_proc_is_restricted(hidden, monkeypatch) -> None:
    start_time = samples(cluster(), "process_start_time_seconds")[""]
    real_open = open

    def restricted_open(path, *args, **kwargs):
        if str(path).startswith(hidden):
            raise FileNotFoundError(path)
        return real_open(path, *args, **kwargs)

    monkeypatch.setattr("builtins.open", restricted_open)
    families = {family.name: family for family in parse_openmetrics(page(cluster(), OPENMETRICS))}
    assert "rrdns_node_healthy" in families
    if hidden == "/proc/stat":
        [sample] = families["process_start_time_seconds"].samples
        assert sample.value == pytest.approx(start_time, abs=1)


@pytest.mark.parametrize("lacks_constant", [False, True])
def test_the_start_time_is_that_of_the_library(lacks_constant, monkeypatch) -> None:
    if lacks_constant:
        monkeypatch.delattr("time.CLOCK_BOOTTIME", raising=False)
    metrics = {metric.name: metric for metric in ProcessCollector(registry=None).collect()}
    [expected] = metrics["process_start_time_seconds"].samples
    start_time = samples(cluster(), "process_start_time_seconds")[""]
    assert start_time == pytest.approx(expected.value, abs=2)


def large_view(targets: int) -> View:
    members = [
        member(f"server{n}", "primary", f"10.{n >> 16}.{n >> 8 & 255}.{n & 255}")
        for n in range(targets)
    ]
    result = ProbeResult(
        Reason.OK, None, 250, "ready", dict.fromkeys(("connect", "banner", "ehlo", "quit"), 0.1)
    )
    return make_view(
        host("mx1.example.com.", *members),
        host("mx2.example.com.", *members),
        states={one.target.key: state(Verdict.UP, result) for one in members},
        traffic=NO_TRAFFIC,
    )


def test_large_families_come_in_slices_and_whole() -> None:
    view = large_view(SLICE * 2)
    families = {family.name: family for family in parse_text(page(view))}
    assert len(families["rrdns_node_healthy"].samples) == SLICE * 2
    assert len(families["rrdns_probe_failures"].samples) == SLICE * 2 * 7
    assert page(view).count("# TYPE rrdns_probe_failures_total counter\n") == 1


def test_no_slice_is_large() -> None:
    _, slices = Exposition().render(large_view(1000), "")
    sizes = [sum(not line.startswith(b"#") for line in part.splitlines()) for part in slices]
    assert max(sizes) == SLICE
    assert sum(sizes) > 50 * SLICE
