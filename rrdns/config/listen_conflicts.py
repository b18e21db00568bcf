"""Checks the listen addresses for conflicts, and for a missing address family."""

from collections.abc import Iterable, Sequence

from rrdns.config.report import Report
from rrdns.model.endpoints import Endpoint


def check_overlaps(report: Report, listen: Sequence[Endpoint], http: Endpoint | None) -> None:
    """Report DNS and HTTP listen addresses that overlap, so that binding one would fail."""
    for index, endpoint in enumerate(listen):
        place = report.at("server", "listen", index)
        if endpoint in listen[:index]:
            report.error(place, f"{endpoint} appears twice: remove one")
            continue
        other = next((each for each in listen[:index] if _overlap(endpoint, each)), None)
        if other is not None:
            report.error(place, f"{endpoint} and {other} cover the same address: keep one of them")
    over_http = next((each for each in listen if http is not None and _overlap(http, each)), None)
    if over_http is not None:
        message = f"{http} conflicts with DNS over TCP at {over_http}: use another port for HTTP"
        report.error(report.at("server", "http"), message)


def check_families(
    report: Report, listen: Sequence[Endpoint], nameservers: Iterable[Sequence[str]]
) -> None:
    """Warn if name servers have addresses of a family that the server does not listen on.

    `nameservers` holds one list of addresses for each name server.

    A missing IPv4 listener is reported if any name server has an IPv4 address, because all
    resolvers use IPv4. A missing IPv6 listener is reported only if every name server has an IPv6
    address.
    """
    families = {":" in endpoint.address for endpoint in listen}
    server_families = [
        {":" in address for address in addresses} for addresses in nameservers if addresses
    ]
    if families == {True} and (
        not server_families or any(False in each for each in server_families)
    ):
        anywhere = next((each for each in listen if each.address == "::"), None)
        if server_families or anywhere is not None:
            port = listen[0].port
            message = (
                f"{anywhere or listen[0]} accepts IPv6 only, and most resolvers query over IPv4:"
                f' add "0.0.0.0:{port}", or a specific IPv4 address'
            )
            report.warning(report.at("server", "listen"), message)
    elif families == {False} and server_families and all(True in each for each in server_families):
        message = (
            "all name servers have IPv6 addresses, and this server listens on IPv4 only: add"
            f' "[::]:{listen[0].port}", or a specific IPv6 address'
        )
        report.warning(report.at("server", "listen"), message)


def _overlap(one: Endpoint, other: Endpoint) -> bool:
    """Return whether two listen addresses conflict; `::` does not include IPv4 addresses."""
    same_family = (":" in one.address) == (":" in other.address)
    every = {"0.0.0.0", "::"}  # noqa: S104 - only compared, never bound
    same_address = one.address == other.address or bool({one.address, other.address} & every)
    return one.port == other.port and same_family and same_address
