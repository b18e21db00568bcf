"""The table that opens the report: the figures that matter most to an operator."""

from collections.abc import Sequence

from bench.report.tables import Headline, Section, display, markdown_table, ratio_digits

_COLUMNS = ("rrdns", "gdnsd", "PowerDNS", "NSD")
# Section keys, in the order of their rows. Rows of other sections come last.
_ORDER = ("filters", "failover", "probes", "mix", "fixed", "tcpanew", "sizes", "domains", "hosted")
_CPU_LOADS = {
    "mix": "UDP query at full load",
    "fixed": "UDP query at a low, fixed rate",
    "tcpanew": "TCP connection with one query",
}
# Every load of ordinary UDP queries counts in the comparison with gdnsd, favourable or not.
_UDP_LOADS = ("mix", "closed", "fixed")
_CPU_NOTE = (
    "Under another server's name is the ratio of rrdns's CPU time to that server's, so below 1 "
    "favours rrdns. gdnsd is the closest rival: NSD has no health checks, and PowerDNS runs a Lua "
    "script for each health-checked answer. Wherever servers are compared by CPU per query, "
    "startup time or memory, the health checks of rrdns (`check: none`) and gdnsd are off."
)


def summary(sections: Sequence[Section]) -> list[str]:
    """Return the opening table and its notes, or nothing if no section has a row for it."""
    ordered = sorted(sections, key=lambda one: (*_ORDER, one.key).index(one.key))
    headlines = [row for one in ordered for row in (*one.headlines, *_cpu_rows(one))]
    if not headlines:
        return []
    columns = [name for name in _COLUMNS if any(name in row.cells for row in headlines)]
    notes = list(dict.fromkeys(row.note for row in headlines if row.note))
    rows = [
        [
            row.label + (f" [{notes.index(row.note) + 1}]" if row.note else ""),
            *(row.cells.get(name, "-") for name in columns),
        ]
        for row in headlines
    ]
    lines = markdown_table(["measurement", *columns], rows)
    for paragraph in (
        _compared_with_gdnsd(sections),
        "\n".join(f"{number}. {note}" for number, note in enumerate(notes, 1)),
    ):
        lines += ["", paragraph] if paragraph else []
    return lines


def _cpu_rows(section: Section) -> list[Headline]:
    if section.key not in _CPU_LOADS or "rrdns" not in section.bars:
        return []
    cells = {"rrdns": f"{section.bars['rrdns']:.1f} µs"}
    for server in ("gdnsd", "powerdns", "nsd"):
        ratio = section.figures.get(f"rrdns/{server}")
        if ratio is not None:
            cells[display(server)] = f"ratio {ratio:.{ratio_digits(ratio)}f}"
    return [Headline(f"CPU per {_CPU_LOADS[section.key]}", cells, _CPU_NOTE)]


def _compared_with_gdnsd(sections: Sequence[Section]) -> str:
    """Say whether CPU time per UDP query is lower than gdnsd's, higher, or on a par with it.

    It counts as lower or higher only if the whole spread is on that side of 1 under every load.
    """
    name = "rrdns/gdnsd"
    loads = [one for one in sections if one.key in _UDP_LOADS and name in one.spreads]
    if len(loads) < len(_UDP_LOADS):
        return ""
    low = min(one.spreads[name][0] for one in loads)
    high = max(one.spreads[name][1] for one in loads)
    verdict = "lower than with" if high < 1 else "higher than with" if low > 1 else "on a par with"
    return (
        f"**CPU per UDP query is {verdict} gdnsd.** Over the three UDP loads, the ratio to gdnsd "
        f"has a spread of {low:.2f} to {high:.2f}."
    )
