"""What the pages say of signed zones: a table of the status page, and metrics."""

from collections.abc import Iterator
from html import escape
from typing import Any

from rrdns.features.dnssec.rollover import ParentState
from rrdns.web.metric_family import Family, Rows, Scrape
from rrdns.web.view import View
from rrdns.web.words import age_text


def table(view: View) -> Iterator[str]:
    """Yield the table of the status page; nothing without signed zones."""
    if not view.signed.zones:
        return
    yield """<h2>Signed zones</h2>
<table>
<thead><tr><th>zone</th><th>keys</th><th>signatures end in</th><th>DS at the parent</th>
<th>next</th></tr></thead>
<tbody>
"""
    for zone in view.signed.zones:
        keys = ", ".join(str(key["tag"]) for key in zone["keys"] if key["active"])
        parent = str(zone["parent"]["state"])
        state = "down" if parent == ParentState.FOREIGN else "up"
        yield (
            f"<tr><td>{escape(zone['zone'])}</td><td>{escape(keys)}</td>"
            f"<td>{age_text(zone['expires'] - view.unix_now)}</td>"
            f'<td><span class="state {state}">{escape(parent)}</span></td>'
            f"<td>{escape(zone['next']['text'])}</td></tr>\n"
        )
    yield "</tbody>\n</table>\n"


def in_trouble(view: View) -> Iterator[dict[str, Any]]:
    """Yield the zones that validating resolvers may not answer for, as the status has them."""
    for zone in view.signed.zones:
        if zone["trouble"] is not None:
            yield {
                "zone": zone["zone"],
                "parent": zone["parent"]["state"],
                "trouble": zone["trouble"],
            }


# --- metrics ----------------------------------------------------------------------------------


def _expiry(scrape: Scrape) -> Rows:
    for zone in scrape.view.signed.zones:
        yield (zone["zone"],), zone["expires"]


def _parent_ds(scrape: Scrape) -> Rows:
    for zone in scrape.view.signed.zones:
        for state in ParentState:
            yield (zone["zone"], str(state)), zone["parent"]["state"] == state


SIGNED_FAMILIES = (
    Family("rrdns_dnssec_signature_expiry_timestamp_seconds", "gauge",
           "When the first signatures of a zone expire that are given out now, in unix seconds.",
           ("zone",), _expiry),
    Family("rrdns_dnssec_parent_ds", "gauge",
           "1 for the state of the DS records at the parent of a zone.",
           ("zone", "state"), _parent_ds),
    Family("rrdns_dnssec_signatures_total", "counter", "Signatures that were made.",
           (), lambda scrape: [((), scrape.view.signed.signatures)]),
    Family("rrdns_dnssec_pending", "gauge", "Domains of a signed profile that are not signed yet.",
           ("profile",),
           lambda scrape: [((name,), count) for name, count in scrape.view.signed.pending.items()]),
    Family("rrdns_dnssec_failures_total", "counter",
           "How often a key could not be used, or a zone not be signed.",
           (), lambda scrape: [((), scrape.view.signed.failures)]),
)  # fmt: skip
