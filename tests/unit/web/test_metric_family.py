"""Tests that a metric family yields its samples with the right labels."""

from support.worlds.views import make_view

from rrdns.web.metric_family import MetricFamily, Scrape, single


def test_samples_have_the_familys_name_and_labels() -> None:
    family = MetricFamily("a_total", "counter", "What it is.", ("x", "y"), lambda _scrape: ())
    metric = family.metric([(("1", "2"), 3)])
    assert (metric.name, metric.type, metric.documentation) == ("a", "counter", "What it is.")
    (sample,) = metric.samples
    assert (sample.name, sample.labels, sample.value) == ("a_total", {"x": "1", "y": "2"}, 3)


def test_a_single_value_has_no_labels() -> None:
    scrape = Scrape(make_view(generation=7), (), frozenset())
    assert list(single(lambda view: view.generation)(scrape)) == [((), 7)]
