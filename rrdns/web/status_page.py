"""The status page, which renders the API's JSON as HTML.

The page is self-contained, and reloads itself even without JavaScript. External text, such as a
peer's reply or an operator's reason, is escaped.
"""

import base64
import hashlib
import time
from collections.abc import Iterable, Iterator, Sequence
from html import escape
from pathlib import Path
from typing import Any, Final

from rrdns import __version__
from rrdns.health.history import History, Place
from rrdns.model.targets import endpoint_text
from rrdns.web.concerns import ADVICE, Level
from rrdns.web.headline import Headline, headline
from rrdns.web.history_html import LEGEND, recent_events, timeline_svg
from rrdns.web.host_cards import breakable, cards, node_state
from rrdns.web.html_table import html_table
from rrdns.web.node_concerns import is_well
from rrdns.web.view import View
from rrdns.web.words import age_text, checks_text, hold_text, result_text, votes_text

Document = dict[str, Any]

MAX_ROWS: Final = 500
# With more addresses than this, the page collapses all healthy ones. It also collapses the failing
# addresses that exceed this number.
_FOLDED_NODES: Final = 20
_RELOAD_SECONDS: Final = 10
_NODE_HEADERS: Final = ("node", "address", "state", "for", "last hour", "last health check")


def _resource(name: str) -> str:
    return Path(__file__).with_name(name).read_text(encoding="utf-8")


def digest(text: str) -> str:
    """Return the hash by which a Content-Security-Policy allows an inline style or script."""
    return base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()


CSS: Final = _resource("page.css")
_JS: Final = _resource("page.js")
POLICY: Final = (
    f"default-src 'none'; style-src 'sha256-{digest(CSS)}'; script-src 'sha256-{digest(_JS)}';"
    " connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none';"
    " frame-ancestors 'none'"
)


def render(
    view: View, summary: Document, nodes: Sequence[Document], hosts: Sequence[Document]
) -> Iterator[str]:
    """Yield the page in small pieces; `summary`, `nodes` and `hosts` are from the status JSON."""
    first = headline({**summary, "nodes": nodes, "hosts": hosts}, view.unix_now)
    yield from _begin(summary, first)
    yield from _banners(summary)
    yield from _nodes(nodes, view.history, view.unix_now)
    yield from recent_events(view.history, view.unix_now)
    yield '<h2>Addresses that each MX name returns now</h2>\n<div class="hosts">\n'
    yield from cards(hosts, nodes)
    yield "</div>\n"
    for feature in view.features:
        yield from feature.html(view.unix_now)
    yield '<h2>This server</h2>\n<dl class="facts">'
    for name, value in _facts(view, summary).items():
        yield f"<div><dt>{escape(name)}</dt><dd>{escape(value)}</dd></div>"
    yield "</dl>\n"
    yield _end()


def _facts(view: View, summary: Document) -> dict[str, str]:
    cluster = summary.get("cluster")
    build = "C extension" if view.executor == "native" else "Python only"
    members = {} if cluster is None else {"cluster": _members(cluster)}
    return {
        **members,
        "domains served": f"{summary['domains']:,}",
        "answer version": str(summary["generation"]),
        "configuration loaded": f"{age_text(view.unix_now - summary['config']['loaded'])} ago",
        "uptime": age_text(view.unix_now - view.started_at),
        "version": f"{__version__}, {build}",
        "page updated": time.strftime("%H:%M:%S UTC", time.gmtime(view.unix_now)),
    }


def _members(cluster: Document) -> str:
    names = ", ".join(member["name"] for member in cluster["members"]) or "none"
    return f"{cluster['name']}; members: {names}; quorum {cluster['quorum']}"


def _begin(summary: Document, first: Headline) -> Iterator[str]:
    title = f"{summary['name']} rrdns".strip()
    if first.level is not Level.OK:
        title = f"({ADVICE[first.level]}) {title}"
    # Declare an empty icon, so that the browser does not request /favicon.ico.
    yield f"""<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<noscript><meta http-equiv="refresh" content="{_RELOAD_SECONDS}"></noscript>
<link rel="icon" href="data:,">
<title>{escape(title)}</title>
<style>{CSS}</style>
</head>
<body>
<main>
<header><h1>rrdns</h1><span>{escape(summary["name"])}</span></header>
<section class="first {first.level.name.lower()}" role="status">
<p><b>{escape(first.flow)}.</b> <span class="advice">{ADVICE[first.level]}</span></p>
"""
    if first.concerns:
        yield "<ul>"
        yield from (f"<li>{breakable(each.text)}</li>" for each in first.concerns)
        yield "</ul>\n"
    yield "</section>\n"


def _nodes(entries: Sequence[Document], history: History, now: float) -> Iterator[str]:
    troubled = [entry for entry in entries if not is_well(entry)]
    well = [entry for entry in entries if is_well(entry)]
    yield f"<h2>Nodes</h2>\n{LEGEND}"
    if len(entries) <= _FOLDED_NODES:
        yield from _table(entries, history, now)
        return
    if troubled:
        yield from _table(troubled[:_FOLDED_NODES], history, now)
    free_rows = MAX_ROWS - min(len(troubled), _FOLDED_NODES)
    for place, folded, words in (
        ("troubled", troubled[_FOLDED_NODES:], "more addresses that need attention"),
        ("well", well, "addresses that are up"),
    ):
        if folded:
            yield f'<details id="{place}"><summary>{len(folded)} {words}</summary>\n'
            yield from _table(folded[:free_rows], history, now)
            if (more := len(folded) - free_rows) > 0:
                yield f'<p class="soft">{more} more: see /api/v1/status.</p>\n'
            yield "</details>\n"
            free_rows = max(0, -more)


def _table(entries: Iterable[Document], history: History, now: float) -> Iterator[str]:
    return html_table(_NODE_HEADERS, (_node(entry, history, now) for entry in entries), "nodes")


def _end() -> str:
    return f"""</main>
<footer><span id="stale"></span> <a href="api/v1/status">JSON</a> · <a href="metrics">metrics</a>
</footer>
<script>{_JS}</script>
</body>
</html>
"""


# --- banners and table cells ------------------------------------------------------------------


def _banners(summary: Document) -> Iterator[str]:
    if summary["config"]["last_error"]:
        first, _, more = summary["config"]["last_error"].partition("\n")
        count = f" (and {len(more.splitlines())} more)" if more else ""
        in_part = summary["config"]["in_part"]
        title = "Some domains were skipped" if in_part else "The last reload was refused"
        if summary["config"]["stale"]:
            title = "Running with the last accepted configuration"
        yield _banner("", title, f"{first}{count}")
    for source in summary.get("sources", ()):
        if why := source["held_back"] or source["trouble"]:
            text = f"{why}; the last good list stays active"
            yield _banner("", f"The domains of {source['source']} are not being updated", text)
    for error_text in summary.get("cluster", {}).get("troubles", ()):
        yield _banner("degraded", "Cluster", error_text)
    for concern in summary.get("concerns", ()):
        kind = "" if concern["level"] == "critical" else "degraded"
        yield _banner(kind, concern["level"].capitalize(), concern["text"])
    for hook in summary.get("alerts", {}).get("hooks", ()):
        if hook["trouble"]:
            yield _banner("degraded", f"Notification by {hook['hook']} failed", hook["trouble"])
    for override in summary["overrides"]:
        whom = override["node"] + (f"/{override['role']}" if override["role"] else "")
        words = [override["reason"] or "no reason given"]
        if override["until"] is not None:
            words.append(f"until {_clock(override['until'])}")
        state = "drained" if override["state"] == "down" else "forced up"
        yield _banner("forced", f"{whom} is {state}", ", ".join(words))


def _banner(kind: str, title: str, text: str) -> str:
    classes = f"banner {kind}".strip()
    return f'<p class="{classes}" role="status"><b>{escape(title)}</b>: {escape(text)}</p>\n'


def _node(entry: Document, history: History, now: float) -> Sequence[str]:
    place = Place(entry["node"], entry["role"], entry["address"], entry["port"])
    rotation = "in rotation" if entry["in_rotation"] else "not in rotation"
    if entry["held_out"]:
        rotation = f"flapping, {hold_text(entry['held_out'], now)}"
    elif entry["full"]:
        rotation += ", because the other nodes are busy too"
    if "votes" in entry:
        rotation += f"; {votes_text(entry['votes'])}"
    return (
        f'{escape(entry["node"])} <span class="soft">{escape(entry["role"])}</span>',
        _endpoint(entry["address"], entry["port"]),
        f'{node_state(entry)} <span class="soft">{escape(rotation)}</span>',
        age_text(now - entry["since"]),
        timeline_svg(history.timeline(place, now)),
        f"{_last(entry['last'], now)}{_checks(entry)}",
    )


def _endpoint(address: str, port: int) -> str:
    before, _, after = escape(endpoint_text(address, port)).partition(address)
    return f"{before}{breakable(address)}{after}"


def _checks(entry: Document) -> str:
    text = checks_text(entry)
    return f'<br><span class="phases">{escape(text)}</span>' if text else ""


def _last(last: Document | None, now: float) -> str:
    if last is None:
        return '<span class="soft">not checked yet</span>'
    age = age_text(now - last["at"])
    phases = " · ".join(
        f"{phase}\u00a0{1000 * took:.0f}\u00a0ms" for phase, took in last["seconds"].items()
    )
    return (
        f'{escape(result_text(last))} <span class="soft">({age}\u00a0ago)</span>'
        f'<br><span class="phases">{escape(phases)}</span>'
    )


def _clock(at: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(at))
