"""The commands that compare answers with other servers, and drain a node on all of them."""

from rrdns.config.document import Scalar
from rrdns.config.scalars import resolver
from rrdns.features.peers import COMPONENT
from rrdns.features.peers.web import document
from rrdns.model.errors import RefusedError
from rrdns.selection.overrides import NoSuchNodeError
from rrdns.web.backend import Site
from rrdns.web.replies import Reply, error_reply, json_reply
from rrdns.web.routes import Request, Routes


def add_routes(routes: Routes, site: Site) -> None:
    """Add `/api/v1/compare` and `/api/v1/drain` to the control socket."""
    features = site.backend.features

    async def compare(request: Request) -> Reply:
        try:
            servers = [resolver(Scalar(text, "str")) for text in request.query.get("server", [])]
            peers = await (await features.require(COMPONENT)).compare(servers)
        except ValueError as error:
            return error_reply(400, error)
        answer: dict[str, object] = {"other_servers": [document(each) for each in peers]}
        # Include this server's own faults: they may explain why its answers differ from its peers'.
        if troubles := site.backend.troubles():
            answer["troubles"] = list(troubles)
        return json_reply(answer)

    async def drain(request: Request) -> Reply:
        body = await request.read()
        try:
            return json_reply(await (await features.require(COMPONENT)).drains.run(body))
        except ValueError as error:
            return error_reply(400, error)
        except NoSuchNodeError as error:
            return error_reply(404, error)
        except RefusedError as error:
            return error_reply(409, error)

    if site.is_control:
        routes["GET", "/api/v1/compare"] = compare
        routes["POST", "/api/v1/drain"] = drain
