"""The HTTP application: read-only endpoints for all clients, commands on the control socket.

Handlers read one snapshot of the server's state (a View) for each request. They build large pages
in slices and let the event loop do other work in between. `connections.py` reads the requests.
"""

import asyncio
import time
from collections.abc import Iterable
from functools import cached_property
from typing import TYPE_CHECKING, Protocol, TypeVar

from rrdns.features.audit import web as audit_module
from rrdns.features.dnssec.web import SignedZones, add_routes
from rrdns.features.mta_sts.web import add_mta_sts_routes
from rrdns.model.state_files import StateFileProblem
from rrdns.web import history
from rrdns.web import status_page as page
from rrdns.web.domains import DomainBackend, add_domain_routes
from rrdns.web.explain import explanation
from rrdns.web.page_cache import KEPT_SECONDS, PageCache
from rrdns.web.replies import Reply, error_reply, json_reply, text_reply, with_headers
from rrdns.web.routes import Request, Routes
from rrdns.web.status import hosts, nodes, summary
from rrdns.web.view import View

if TYPE_CHECKING:
    from rrdns.web.exposition import Exposition

# Rendering this many rows of a page takes about a millisecond.
_TURN = 100

Item = TypeVar("Item")


class Backend(Protocol):
    """The part of the server that the HTTP handlers use."""

    def view(self) -> View:
        """Return a snapshot of the server's current state."""
        ...

    @property
    def ready(self) -> bool:
        """Whether the server is answering queries and has loaded all domain lists."""
        ...

    def state_files(self) -> tuple[StateFileProblem, ...]:
        """Return the problems with state files."""
        ...

    def troubles(self) -> tuple[str, ...]:
        """Describe the server's internal faults, such as stalls, without building a full View."""
        ...

    @property
    def domains(self) -> DomainBackend:
        """The interface for listing and changing the filtered domains."""
        ...

    @property
    def audit(self) -> audit_module.Audit:
        """The last audit, and the progress of a running one."""
        ...

    @property
    def signed_zones(self) -> SignedZones | None:
        """The signed zones, and the commands for their keys; None if DNSSEC is not loaded."""
        ...


def make_app(backend: Backend, *, control: bool = False) -> Routes:
    """Return the HTTP routes; with `control`, also those that change domains and DNSSEC keys."""
    routes = Routes()
    # No caching on the control socket: an operator must see a command's effect at once.
    pages = _Pages(backend, PageCache(0.0 if control else KEPT_SECONDS))
    routes["GET", "/"] = pages.page
    routes["GET", "/metrics"] = pages.metrics
    routes["GET", "/healthz"] = pages.healthz
    routes["GET", "/readyz"] = pages.readyz
    routes["GET", "/api/v1/status"] = pages.status
    routes["GET", "/api/v1/history"] = pages.history
    routes["GET", "/api/v1/explain"] = pages.explain
    routes["GET", "/audit"] = pages.audit
    routes["GET", "/api/v1/audit"] = pages.audit_document
    add_domain_routes(routes, backend.domains, control=control)
    add_routes(routes, lambda: backend.signed_zones, control=control)
    add_mta_sts_routes(routes, lambda: backend.view().config)
    return routes


class _Pages:
    def __init__(self, backend: Backend, kept: PageCache) -> None:
        self._backend = backend
        self._kept = kept

    @cached_property
    def _exposition(self) -> "Exposition":
        # Imported late, so that prometheus_client is loaded only if metrics are requested.
        from rrdns.web.exposition import Exposition

        return Exposition()

    async def _view(self) -> View:
        view = self._backend.view()
        # Compute the checksum of the served data in a thread, because it can be slow. Later calls
        # return the cached value.
        await asyncio.to_thread(view.digest)
        return view

    async def metrics(self, request: Request) -> Reply:
        accept = request.headers.get("accept", "")
        # prometheus_client copies part of the Accept header into the response's header.
        accept = accept if accept.isascii() else ""

        async def make() -> Reply:
            content_type, slices = self._exposition.render(self._backend.view(), accept)
            body = b"".join(await _in_turns(slices))
            return Reply(200, {"Content-Type": content_type, "Cache-Control": "no-store"}, body)

        return await self._kept.get(("metrics", accept), make)

    async def page(self, _: Request) -> Reply:
        async def make() -> Reply:
            view = await self._view()
            node_entries = await _in_turns(nodes(view), _TURN)
            host_entries = await _in_turns(hosts(view), _TURN)
            parts = page.render(view, summary(view), node_entries, host_entries)
            return _page("".join(await _in_turns(parts, _TURN)), page.POLICY)

        return await self._kept.get("page", make)

    async def audit(self, request: Request) -> Reply:
        wanted = (request.parameter("domain") or "").strip().lower()

        async def make() -> Reply:
            parts = audit_module.render(self._backend.audit, wanted, time.time())
            return _page("".join(await _in_turns(parts, _TURN)), audit_module.POLICY)

        return await self._kept.get(("audit", wanted), make)

    async def audit_document(self, _: Request) -> Reply:
        async def make() -> Reply:
            # Serialize the audit report in a thread: it may list up to 20,000 domains with
            # findings.
            return await asyncio.to_thread(json_reply, audit_module.document(self._backend.audit))

        return await self._kept.get("audit document", make)

    async def healthz(self, _: Request) -> Reply:
        troubles = self._backend.troubles()
        if not troubles:
            return text_reply("ok\n")
        return text_reply("".join(f"{error_text}\n" for error_text in troubles), status=503)

    async def readyz(self, _: Request) -> Reply:
        # Other problems, such as a lost history, do not affect the answers.
        damaged = [each for each in self._backend.state_files() if each.needs_repair]
        if damaged:
            return text_reply("".join(f"{each.message}\n" for each in damaged), status=503)
        if self._backend.ready:
            return text_reply("ok\n")
        text = (
            "not ready: the server is not answering queries yet, or a domain list has never been"
            " loaded; see rrdns status\n"
        )
        return text_reply(text, status=503)

    async def status(self, _: Request) -> Reply:
        async def make() -> Reply:
            view = await self._view()
            document = summary(view)
            document["nodes"] = await _in_turns(nodes(view), _TURN)
            document["hosts"] = await _in_turns(hosts(view), _TURN)
            return json_reply(document)

        return await self._kept.get("status", make)

    async def history(self, request: Request) -> Reply:
        since, node = request.parameter("since"), request.parameter("node")

        async def make() -> Reply:
            return await asyncio.to_thread(history.reply, self._backend.view(), since, node)

        return await self._kept.get(("history", since, node), make)

    async def explain(self, request: Request) -> Reply:
        name, rrtype = request.parameter("name"), request.parameter("type")

        async def make() -> Reply:
            # Build the explanation in a thread, because a host can have thousands of addresses.
            document = await asyncio.to_thread(explanation, self._backend.view(), name, rrtype)
            return json_reply(document)

        try:
            return await self._kept.get(("explain", name, rrtype), make)
        except ValueError as error:
            return error_reply(400, error)


async def _in_turns(items: Iterable[Item], turn: int = 1) -> list[Item]:
    """Collect all items in a list, and yield to the event loop after every `turn` items."""
    collected: list[Item] = []
    for item in items:
        collected.append(item)
        if len(collected) % turn == 0:
            await asyncio.sleep(0)
    return collected


def _page(body: str, policy: str) -> Reply:
    headers = {
        "Content-Type": "text/html; charset=utf-8",
        "Cache-Control": "no-store",
        "Content-Security-Policy": policy,
        "X-Content-Type-Options": "nosniff",
        "Referrer-Policy": "no-referrer",
    }
    return with_headers(text_reply(body), headers)
