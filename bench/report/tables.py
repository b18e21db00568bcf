"""The sections of a report, and the statistics and tables that the scenarios share."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from statistics import median, quantiles

from bench.measure.running import Round

_NAMES = {"nsd": "NSD", "knot": "Knot", "bind": "BIND", "powerdns": "PowerDNS"}
# With fewer samples, a single outlier would move a quartile.
_MIN_SAMPLES = 5


@dataclass(frozen=True, slots=True)
class Headline:
    """One row of the table that opens the report.

    `cells` maps a column (rrdns, gdnsd, PowerDNS or NSD) to its text. `note` is printed below the
    table, once if several rows have the same note.
    """

    label: str
    cells: Mapping[str, str]
    note: str = ""


@dataclass(frozen=True, slots=True)
class Section:
    """The result of one measurement: a title, Markdown lines, and named figures for the goals.

    `bars` has one value per server for the chart. `spreads` has the first and third quartile of
    each figure that was sampled repeatedly. `headlines` are rows for the report's opening table.
    """

    key: str
    title: str
    lines: Sequence[str]
    figures: Mapping[str, float] = field(default_factory=dict)
    bars: Mapping[str, float] = field(default_factory=dict)
    spreads: Mapping[str, Sequence[float]] = field(default_factory=dict)
    headlines: Sequence[Headline] = ()

    def with_samples(self, samples: Mapping[str, Sequence[float]]) -> Section:
        """Return a copy with one more figure per list of samples: its median, with its spread."""
        medians = {name: median(values) for name, values in samples.items()}
        spreads = {name: own for name, values in samples.items() if (own := spread(values))}
        return replace(
            self, figures={**self.figures, **medians}, spreads={**self.spreads, **spreads}
        )


def display(server: str) -> str:
    """Return a server's name as its makers spell it."""
    return _NAMES.get(server, server)


def spread(samples: Sequence[float]) -> tuple[float, float] | None:
    """Return the first and third quartile, or None if there are too few samples."""
    if len(samples) < _MIN_SAMPLES:
        return None
    first, _, third = quantiles(samples, n=4, method="inclusive")
    return first, third


def with_spread(samples: Sequence[float], digits: int = 2) -> str:
    """Format the median of the samples, followed by their spread in parentheses."""
    middle, half = f"{median(samples):,.{digits}f}", spread(samples)
    return f"{middle} ({half[0]:,.{digits}f} to {half[1]:,.{digits}f})" if half else middle


def ratio_digits(ratio: float) -> int:
    """Return the decimals to print for a ratio, so that a small one does not appear as zero."""
    return 3 if ratio < 0.1 else 2


def markdown_table(
    heads: Sequence[str], rows: Iterable[Sequence[str]], text_columns: int = 1
) -> list[str]:
    """Return the lines of a table; all but the first `text_columns` are aligned to the right."""
    rule = "|---" * text_columns + "|--:" * (len(heads) - text_columns) + "|"
    return [f"| {' | '.join(heads)} |", rule, *(f"| {' | '.join(row)} |" for row in rows)]


def figure_table(values: Mapping[str, str]) -> list[str]:
    """Return the lines of a table with one labelled value per row."""
    return markdown_table(("measurement", "result"), values.items())


def cpu_ratios(ours: Sequence[Round], theirs: Sequence[Round]) -> list[float]:
    """Return the ratio of our CPU time per query to theirs, for each pair of rounds."""
    return [
        our.cpu_us_per_query / their.cpu_us_per_query
        for our, their in zip(ours, theirs, strict=True)
    ]


def cpu_us(rounds: Sequence[Round]) -> float:
    """Return the median CPU time per query, in microseconds."""
    return median(one.cpu_us_per_query for one in rounds)


def table(rounds: Mapping[str, Sequence[Round]], subjects: Sequence[str]) -> list[str]:
    """Return a table of CPU time per query, with one row per server.

    Each measured server in `subjects` gets a column with its ratio to the server of the row.
    """
    present = [subject for subject in subjects if subject in rounds]
    heads = ["server", "queries/s", "core usage", "CPU per query, µs"]
    heads += [f"{subject}: ratio to this row" for subject in present]
    rows = [
        [
            display(name),
            f"{median(one.answered.rate for one in own):,.0f}",
            f"{median(one.cpu_seconds / one.answered.seconds for one in own):.0%}",
            with_spread([one.cpu_us_per_query for one in own]),
            *(
                "-" if subject == name else _ratio_cell(cpu_ratios(rounds[subject], own))
                for subject in present
            ),
        ]
        for name, own in rounds.items()
    ]
    return markdown_table(heads, rows)


def _ratio_cell(ratios: Sequence[float]) -> str:
    return with_spread(ratios, ratio_digits(median(ratios)))


def compared(
    key: str,
    title: str,
    rounds: Mapping[str, Sequence[Round]],
    subjects: Sequence[str],
    method: str = "",
) -> Section:
    """Return a section that compares CPU time per query, with figures named ``subject/server``."""
    lines = [*([method, ""] if method else []), *table(rounds, subjects)]
    samples = {
        f"{subject}/{name}": cpu_ratios(rounds[subject], own)
        for subject in subjects
        if subject in rounds
        for name, own in rounds.items()
        if name != subject
    }
    bars = {name: cpu_us(own) for name, own in rounds.items()}
    return Section(key, title, lines, bars=bars).with_samples(samples)
