"""The metrics of `monitor_delegation`."""

from collections.abc import Sequence

from rrdns.status.feature_status import FeatureMetric


def families(
    problems: Sequence[tuple[str, str]] = (),
    undecided: Sequence[tuple[str, str]] = (),
    *,
    is_conclusive: bool = False,
    is_awaited: bool = False,
) -> tuple[FeatureMetric, ...]:
    """Return the metric families; `problems` and `undecided` have names and findings' codes."""
    return (
        FeatureMetric("rrdns_delegation_problem", "gauge",
            "1 for each confirmed finding about a zone's delegation or an MX name.",
            ("name", "code"), lambda: [(labels, 1) for labels in problems]),
        FeatureMetric("rrdns_delegation_unchecked", "gauge",
            "1 for each finding that the last check could neither confirm nor rule out.",
            ("name", "code"), lambda: [(labels, 1) for labels in undecided]),
        FeatureMetric("rrdns_delegation_checked", "gauge",
            "Whether the last check of the delegation was conclusive.",
            (), lambda: [((), int(is_conclusive))]),
        FeatureMetric("rrdns_delegation_awaited", "gauge",
            "1 before going live: no zone was ever delegated, and mail uses the old records.",
            (), lambda: [((), int(is_awaited))]),
    )  # fmt: skip
