"""Types that define metric families, whose samples are read at scrape time."""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

from rrdns.web.view import Use, View

if TYPE_CHECKING:
    from prometheus_client.core import Metric

TARGET = ("node", "role", "address", "port")


@dataclass(frozen=True)
class Scrape:
    """A View, with values that several families need."""

    view: View
    uses: tuple[Use, ...]
    in_rotation: frozenset[Use]


Row = tuple[Sequence[str], float]
Rows = Iterable[Row]

# The samples of one `Use`, as (label value, sample value). The label value is for the one label
# that the family has besides TARGET; it is "" if the family has no such label.
Samples = Collection[tuple[str, float]]
Told = Callable[[Use], Samples]


@dataclass(frozen=True)
class EachUse:
    """Builds the rows of a per-address metric family from the samples of each `Use`."""

    tell: Callable[[Scrape], Told]

    def __call__(self, scrape: Scrape) -> Rows:
        """Yield the label values and the value of each sample, as `Family.rows` requires."""
        told = self.tell(scrape)
        for use in scrape.uses:
            for word, value in told(use):
                yield (*use.labels, word) if word else use.labels, value


@dataclass(frozen=True)
class Family:
    """One metric family; `rows` yields a sample's label values and its value."""

    name: str
    kind: Literal["counter", "gauge", "info"]
    documentation: str
    labels: tuple[str, ...]
    rows: Callable[[Scrape], Rows]

    def metric(self, rows: Rows) -> "Metric":
        """Return the family with these samples."""
        from prometheus_client.core import Metric

        suffix = {"counter": "_total", "info": "_info", "gauge": ""}[self.kind]
        metric = Metric(self.name.removesuffix(suffix), self.documentation, self.kind)
        for labels, value in rows:
            metric.add_sample(self.name, dict(zip(self.labels, labels, strict=True)), value)
        return metric


def single(value: Callable[[View], float]) -> Callable[[Scrape], Rows]:
    """Return the rows of a family that has one sample, without labels."""
    return lambda scrape: [((), value(scrape.view))]
