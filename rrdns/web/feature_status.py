"""What a feature adds to the status JSON, the status page and the metrics."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple

from rrdns.model.sources import SourceState
from rrdns.web.concerns import Concern

MetricKind = Literal["counter", "gauge", "info"]


class FeatureMetric(NamedTuple):
    """A metric family with its current samples, each as its label values and its value."""

    name: str
    kind: MetricKind
    documentation: str
    labels: tuple[str, ...]
    samples: Sequence[tuple[Sequence[str], float]]


@dataclass(frozen=True, slots=True)
class FeatureStatus:
    """The state of a feature at one moment. Other threads read it, so nothing in it may change.

    - `keys`: keys to add to `/api/v1/status`.
    - `concerns`: warnings for `rrdns status` and the status page; `/healthz` ignores them.
    - `metrics`: metric families for `/metrics` and the alert rules.
    - `sources`: the state of the feature's own sources of domains, by name.
    - `html`: yields the feature's section of the status page, given the unix time.
    """

    keys: Mapping[str, Any] = field(default_factory=dict)
    concerns: Sequence[Concern] = ()
    metrics: Sequence[FeatureMetric] = ()
    sources: Mapping[str, SourceState] = field(default_factory=dict)
    html: Callable[[float], Iterable[str]] = lambda _: ()
