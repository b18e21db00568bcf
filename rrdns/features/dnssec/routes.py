"""The routes that show the signed zones, and the commands for their keys."""

import json
from typing import Any

from rrdns.features.dnssec import COMPONENT
from rrdns.model.errors import RrdnsError
from rrdns.model.names import from_text
from rrdns.web.backend import Site
from rrdns.web.replies import Response, error_reply, json_reply
from rrdns.web.routes import Request, Routes


def _not_signed(name: str) -> RrdnsError:
    """Return the error of a server that has never loaded DNSSEC."""
    try:
        if not name.startswith("profile:"):
            from_text(name)
    except ValueError as error:
        return RrdnsError(str(error))
    return RrdnsError(f"{name} is not signed here: see rrdns dnssec status")


def add_routes(routes: Routes, site: Site) -> None:
    """Add the routes under `/api/v1/dnssec`."""
    features = site.backend.features

    async def others(name: str | None) -> dict[str, Any]:
        # Only clients of the control socket can make the server query its peers.
        if not site.is_control:
            return {}
        dnssec = features.get(COMPONENT)
        return {"others": [] if dnssec is None else await dnssec.rollovers.other_keys(name)}

    async def all_zones(_: Request) -> Response:
        dnssec = features.get(COMPONENT)
        zones = [] if dnssec is None else dnssec.rollovers.describe()
        troubles = [] if dnssec is None else dnssec.rollovers.unusable()
        return json_reply({"zones": zones, "troubles": troubles, **await others(None)})

    async def one_zone(request: Request) -> Response:
        name = request.parts["name"]
        if (dnssec := features.get(COMPONENT)) is None:
            return error_reply(404, _not_signed(name))
        try:
            return json_reply(dnssec.rollovers.describe_one(name) | await others(name))
        except RrdnsError as error:
            return error_reply(404, error)

    async def change(request: Request) -> Response:
        name, action = request.parts["name"], request.segments[-1]
        try:
            body = json.loads(await request.read() or b"{}")
            confirmed = isinstance(body, dict) and body.get("confirmed") is True
            if (dnssec := features.get(COMPONENT)) is None:
                return error_reply(409, _not_signed(name))
            if action == "key-seen":
                return json_reply(await dnssec.rollovers.confirm_key(name))
            if action == "roll":
                return json_reply(await dnssec.rollovers.roll(name, ds_seen=confirmed))
            return json_reply(await dnssec.rollovers.withdraw(name, ds_gone=confirmed))
        except ValueError:
            return error_reply(400, "the body is not JSON")
        except RrdnsError as error:
            return error_reply(409, error)

    routes["GET", "/api/v1/dnssec"] = all_zones
    routes["GET", "/api/v1/dnssec/{name}"] = one_zone
    if site.is_control:
        routes["POST", "/api/v1/dnssec/{name}/roll"] = change
        routes["POST", "/api/v1/dnssec/{name}/key-seen"] = change
        routes["POST", "/api/v1/dnssec/{name}/withdraw"] = change
