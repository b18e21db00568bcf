"""Secondaries over HTTP: a section of the status JSON, a status page table, and metrics."""

from collections.abc import Iterator, Sequence
from html import escape
from typing import Any

from rrdns.features.secondaries.model import SecondaryState
from rrdns.model.names import to_text
from rrdns.model.settings import Endpoint
from rrdns.web.html_table import html_table, state_html
from rrdns.web.metric_family import Family, Rows, Scrape
from rrdns.web.view import View
from rrdns.web.words import last_notify, last_transfer, standing

Document = dict[str, Any]


def secondaries(view: View) -> Iterator[Document]:
    """Yield a status entry for each secondary that is listed by address, not as a network."""
    for state in view.secondaries:
        notify, transfer = state.last_notify, state.last_transfer
        yield {
            "address": state.address,
            "port": state.port,
            "behind": state.behind,
            "late": state.late,
            "refuses": state.refuses,
            "last_notify": None if notify is None else {"at": notify.at, "result": notify.result},
            "last_transfer": None
            if transfer is None
            else {
                "at": transfer.at,
                "zone": to_text(transfer.zone),
                "serial": transfer.serial,
            },
        }


def table(entries: Sequence[Document], now: float) -> Iterator[str]:
    """Yield the table of the status page; nothing without secondaries."""
    if not entries:
        return
    rows = (
        (
            escape(str(Endpoint(entry["address"], entry["port"]))),
            state_html("down" if entry["behind"] or entry["refuses"] else "up", standing(entry)),
            escape(last_transfer(entry, now)),
            escape(last_notify(entry, now)),
        )
        for entry in entries
    )
    yield "<h2>Secondaries</h2>\n"
    yield from html_table(("secondary", "state", "last transfer", "last NOTIFY"), rows)


def _label(state: SecondaryState) -> str:
    return str(Endpoint(state.address, state.port))


def _transfers(scrape: Scrape) -> Rows:
    yield from scrape.view.traffic.transfers.items()


def _notifies(scrape: Scrape) -> Rows:
    for state in scrape.view.secondaries:
        for result, count in {"ok": 0, "timeout": 0, **state.results}.items():
            yield (_label(state), result), count


def _behind(scrape: Scrape) -> Rows:
    for state in scrape.view.secondaries:
        yield (_label(state),), state.behind


FAMILIES = (
    Family("rrdns_transfers_total", "counter",
           "Zone transfer requests from secondaries, by type of response and result.",
           ("kind", "result"), _transfers),
    Family("rrdns_notifies_total", "counter",
           "NOTIFY messages sent to a secondary, by result.",
           ("secondary", "result"), _notifies),
    Family("rrdns_secondary_behind", "gauge",
           "Number of zones that may be out of date on a secondary.", ("secondary",), _behind),
)  # fmt: skip
