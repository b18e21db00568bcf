"""The metrics of the nodes' TLS certificates."""

from collections.abc import Iterator

from rrdns.model.targets import TlsSession
from rrdns.web.metric_family import TARGET, MetricFamily, Rows, Scrape

MAX_NAMES = 5


def _sessions(scrape: Scrape) -> Iterator[tuple[tuple[str, ...], TlsSession]]:
    for use in scrape.uses:
        last = scrape.view.state(use.target).fast.last
        if last is not None and last.tls is not None:
            yield use.labels, last.tls


def _expiries(scrape: Scrape) -> Rows:
    for labels, session in _sessions(scrape):
        if session.earliest_expiry is not None:
            yield labels, session.earliest_expiry


def _lifetimes(scrape: Scrape) -> Rows:
    for labels, session in _sessions(scrape):
        if session.lifetime_seconds is not None:
            yield labels, session.lifetime_seconds


def _names(scrape: Scrape) -> Rows:
    for labels, session in _sessions(scrape):
        yield (*labels, session.version or "", ", ".join(session.names[:MAX_NAMES])), 1


def _invalid(scrape: Scrape) -> Rows:
    for use in scrape.uses:
        if use.target.settings.verify:
            for host in sorted(scrape.view.assessment(use.target).invalid_for):
                yield (*use.labels, f"{host}."), 1


CERTIFICATE_FAMILIES = (
    MetricFamily("rrdns_probe_ssl_earliest_cert_expiry", "gauge",
        "Earliest expiry in the certificate chain of the last probe, in unix seconds.",
        TARGET, _expiries),
    MetricFamily("rrdns_probe_ssl_cert_lifetime_seconds", "gauge",
        "Total validity period of the certificate that expires first.", TARGET, _lifetimes),
    MetricFamily("rrdns_probe_ssl_cert_info", "info",
        "The TLS version of the last probe, and the first few host names in the certificate.",
        (*TARGET, "version", "names"), _names),
    MetricFamily("rrdns_certificate_invalid", "gauge",
        "1 while an address is removed from a host because the node's certificate is invalid"
        " for the host name.",
        (*TARGET, "host"), _invalid),
)  # fmt: skip
