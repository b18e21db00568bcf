"""Protection against DNS rebinding.

A malicious web page can point its own host name at this server's address. It can then read our
pages through a browser that has access to the server. But the browser still sends the page's host
name in the Host header, so requests with an unknown Host are refused.
"""

import ipaddress
import socket
from collections.abc import Callable, Collection

from rrdns.web.replies import Response, text_reply
from rrdns.web.routes import Handler, Request, Routes

# Paths that accept any Host header from clients other than browsers: Prometheus sends whatever host
# name its target is configured with.
_SCRAPED_PATHS = frozenset({"/metrics"})
# Browsers send one of these headers with every request, and a web page cannot prevent it.
_OF_BROWSERS = ("accept-language", "origin", "referer", "sec-fetch-mode", "sec-fetch-site")


Names = Callable[[], Collection[str]]


def known_hosts(names: Names, routes: Routes) -> Handler:
    """Wrap the routes in a handler that refuses requests with an unknown Host header.

    Valid hosts are IP addresses, localhost, this machine's name, and `names`. Case and a final dot
    are ignored. A client that is not a browser may request the metrics with any Host.
    """
    own = {"localhost", socket.gethostname().lower()}

    async def check(request: Request) -> Response:
        # HTTP/1.0 needs no Host, but every browser sends one.
        host = _name(request.headers.get("host", "localhost"))
        if not (
            request.path in routes.public
            or host in own
            or _is_address(host)
            or host in {_name(name) for name in names()}
            or (request.path in _SCRAPED_PATHS and not _is_browser(request))
        ):
            return text_reply(
                f"{host} is not a name of this server: add it to server.http_hosts\n", status=421
            )
        return await routes(request)

    return check


def _is_browser(request: Request) -> bool:
    agent = request.headers.get("user-agent", "")
    return "Mozilla/" in agent or any(name in request.headers for name in _OF_BROWSERS)


def _name(host: str) -> str:
    """Return a Host header's name or address, without the port."""
    if host.startswith("["):
        return host[1:].partition("]")[0]
    return host.partition(":")[0].lower().removesuffix(".")


def _is_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True
