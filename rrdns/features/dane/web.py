"""Reports which certificates are invalid for an MX host, and which match its TLSA records."""

from collections.abc import Iterator, Mapping
from enum import StrEnum
from html import escape
from typing import Final

from rrdns.model.hosts import Host, Member, tlsa_text
from rrdns.model.names import Name, to_text
from rrdns.model.settings import Config
from rrdns.model.targets import Check, Dane
from rrdns.web.feature_status import FeatureStatus
from rrdns.web.html_table import html_table, state_html
from rrdns.web.metric_family import TARGET, Family, Rows, Scrape
from rrdns.web.view import TargetUse, View

MAX_ROWS: Final = 500


class TlsaState(StrEnum):
    """How the certificate from a node's last health check compares with a host's TLSA records.

    EARLY: the certificate matches only records that are younger than two TTLs, so caches may lack
    them. NONE: there was no certificate to compare.
    """

    MATCH = "match"
    EARLY = "early"
    MISMATCH = "mismatch"
    NONE = "none"


def _compared(view: View, host: Host) -> Iterator[tuple[Member, tuple[bytes, ...] | None]]:
    """Yield each of a host's addresses that is checked for DANE, with its matching TLSA records.

    The records are None if the last health check got no certificate.
    """
    name = to_text(host.name).removesuffix(".")
    for member in host.members if host.tlsa else ():
        settings = member.target.settings
        if settings.check is Check.STARTTLS and settings.dane is not Dane.OFF:
            state = view.states.get(member.target.key)
            last = None if state is None else state.fast.last
            yield member, None if last is None else dict(last.tlsa).get(name)


def _state(
    view: View,
    host: Host,
    fitting: tuple[bytes, ...] | None,
    since: Mapping[tuple[str, str], float],
) -> TlsaState:
    if fitting is None:
        return TlsaState.NONE
    # Ignore matches with TLSA records that a reload has removed since the last health check.
    present = [record for record in fitting if record in host.tlsa]
    if not present:
        return TlsaState.MISMATCH
    cached_before = view.unix_now - 2 * host.ttl_seconds
    is_early = all(
        since.get((to_text(host.name), tlsa_text(record)), 0.0) > cached_before
        for record in present
    )
    return TlsaState.EARLY if is_early else TlsaState.MATCH


def _node_states(view: View) -> Iterator[tuple[Host, Member, TlsaState]]:
    entries = view.feature_keys.get("tlsa", ())
    since = {(each["host"], each["record"]): each["since"] for each in entries}
    for host in view.config.hosts():
        for member, fitting in _compared(view, host):
            yield host, member, _state(view, host, fitting, since)


def status(config: Config, since: Mapping[tuple[Name, bytes], float]) -> FeatureStatus:
    """Return the TLSA records that are served, and when each was added (unix seconds)."""
    entries = [
        {
            "host": to_text(host.name),
            "record": tlsa_text(record),
            "since": since.get((host.name, record), 0.0),
        }
        for host in config.hosts()
        for record in host.tlsa
    ]
    return FeatureStatus({"tlsa": entries} if entries else {})


def table(view: View) -> Iterator[str]:
    """Yield the TLSA table of the status page. It is omitted if no node is checked for DANE."""
    rows = list(_node_states(view))
    if not rows:
        return
    # Sort the rows of the TLSA table so that problems come first.
    rows.sort(key=lambda row: row[2] is TlsaState.MATCH)
    cells = (
        (
            escape(to_text(host.name).removesuffix(".")),
            escape(member.node),
            escape(member.target.address),
            state_html("down" if state is TlsaState.MISMATCH else "up", state),
        )
        for host, member, state in rows[:MAX_ROWS]
    )
    yield "<h2>TLSA records and certificates</h2>\n"
    yield from html_table(("MX host", "node", "address", "certificate"), cells)


def _states(scrape: Scrape) -> Rows:
    for host, member, current in _node_states(scrape.view):
        use = TargetUse(member.node, member.role, member.target)
        for state in TlsaState:
            yield (*use.labels, to_text(host.name), str(state)), state is current


def _unused(scrape: Scrape) -> Rows:
    for host in scrape.view.config.hosts():
        seen = [each for _, each in _compared(scrape.view, host) if each is not None]
        if seen:
            yield (to_text(host.name),), len(set(host.tlsa).difference(*seen))


def _invalid(scrape: Scrape) -> Rows:
    for use in scrape.uses:
        if use.target.settings.verify:
            for host in sorted(scrape.view.assessment(use.target).invalid_for):
                yield (*use.labels, f"{host}."), 1


TLSA_FAMILIES = (
    Family("rrdns_certificate_invalid", "gauge",
           "1 while an address is removed from a host because the node's certificate is invalid"
           " for the host name.",
           (*TARGET, "host"), _invalid),
    Family("rrdns_tlsa_state", "gauge",
           "Whether a node's certificate matches a host's TLSA records; the series of the current"
           " state is 1.",
           (*TARGET, "host", "state"), _states),
    Family("rrdns_tlsa_unused", "gauge", "TLSA records of a host that match no node's certificate.",
           ("host",), _unused),
)  # fmt: skip
