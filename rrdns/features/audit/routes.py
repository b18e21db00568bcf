"""The routes that show the last audit."""

import asyncio
import time

from rrdns.features.audit import COMPONENT
from rrdns.features.audit.web import POLICY, Audit, document, render
from rrdns.web.backend import Site
from rrdns.web.page_cache import in_turns
from rrdns.web.replies import Response, json_reply, page_reply
from rrdns.web.routes import Request, Routes


def add_routes(routes: Routes, site: Site) -> None:
    """Add `/audit` and `/api/v1/audit`."""

    def audit() -> Audit:
        audits = site.backend.features.get(COMPONENT)
        return Audit() if audits is None else audits.audit

    async def page(request: Request) -> Response:
        wanted = (request.parameter("domain") or "").strip().lower()

        async def make() -> Response:
            return page_reply("".join(await in_turns(render(audit(), wanted, time.time()))), POLICY)

        return await site.cache.get(("audit", wanted), make)

    async def as_json(_: Request) -> Response:
        async def make() -> Response:
            # Serialize in a thread: the report may list up to 20,000 domains with findings.
            return await asyncio.to_thread(json_reply, document(audit()))

        return await site.cache.get("audit document", make)

    routes["GET", "/audit"] = page
    routes["GET", "/api/v1/audit"] = as_json
