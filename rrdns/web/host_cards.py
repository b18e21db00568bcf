"""The status page's cards: one per MX host, with how often each address was listed first."""

from collections.abc import Container, Mapping
from html import escape
from typing import Any, Final

from rrdns.web.words import leads_of

Document = dict[str, Any]

_FOLDED_SHARES: Final = 8


def card(host: Document, down: Container[str]) -> str:
    """Return the HTML card of an MX host; `down` has the addresses that are down."""
    leads = leads_of(host)
    total = sum(leads.values())
    out = {address: count for address, count in leads.items() if address not in host["addresses"]}
    answered = {address: count for address, count in leads.items() if address not in out}
    if len(leads) <= _FOLDED_SHARES:
        body = _share(leads, total, out, down)
    else:
        body = _share(out, total, out, down)
        words = f"{len(answered)} addresses"
        if total and answered:
            shares = [100 * count / total for count in answered.values()]
            words += f", {min(shares):.1f} to {max(shares):.1f}\u00a0% each"
        place = escape(host["host"] + host["family"])
        body += (
            f'<details id="{place}"><summary>{words}</summary>'
            f"{_share(answered, total, out, down)}</details>"
        )
    if host["failopen"]:
        body += '<p class="soft">failing open: too few addresses are healthy</p>'
    if not host["addresses"]:
        body += '<p class="soft">no records: senders use the other address family</p>'
    words = f"{total:,} answer{'' if total == 1 else 's'}"
    return (
        f'<section class="card"><h3>{escape(host["host"])}'
        f' <span class="soft">{host["family"]}, {words}</span></h3>{body}</section>\n'
    )


def _share(leads: Mapping[str, int], total: int, out: Container[str], down: Container[str]) -> str:
    rows = "".join(
        _lead(address, count, total, out=address in out, down=address in down)
        for address, count in leads.items()
    )
    return f'<div class="share">{rows}</div>' if rows else ""


def _lead(address: str, count: int, total: int, *, out: bool, down: bool) -> str:
    percent = 100 * count / total if total else 0
    # An address can be down and still be returned: if all addresses fail, the host fails open.
    state = ' <span class="state down">down</span>' if down and not out else ""
    return (
        f'<span class="address{" out" if out else ""}">{breakable(address)}{state}</span>'
        f"<b>{percent:.0f}\u00a0%</b>"
        f'<svg viewBox="0 0 100 4" preserveAspectRatio="none" aria-hidden="true">'
        f'<rect width="100" height="4"/>'
        f'<rect class="{"down" if down else "up"}" width="{percent:.1f}" height="4"/></svg>'
    )


def breakable(text: str) -> str:
    """Escape a text for HTML, and allow line breaks between the groups of IPv6 addresses."""
    return escape(text).replace(":", ":<wbr>").replace(":<wbr>:<wbr>", "::<wbr>")
