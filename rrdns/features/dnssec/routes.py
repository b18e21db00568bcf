"""Signed zones over HTTP: what there is to know for all, the verbs on the control socket."""

import json
from typing import Any, Protocol

from rrdns.model.errors import RrdnsError
from rrdns.web.replies import Reply, error_reply, json_reply
from rrdns.web.routes import Request, Routes


class SignedZones(Protocol):
    """What these pages need of the server."""

    def describe(self) -> list[dict[str, Any]]:
        """Return all signed zones and profiles."""
        ...

    def unusable(self) -> list[str]:
        """Describe the keys that cannot be used."""
        ...

    def describe_one(self, name: str) -> dict[str, Any]:
        """Return one; raises RrdnsError where it is not signed."""
        ...

    async def other_keys(self, name: str | None) -> list[str]:
        """Ask the other name servers of a zone, or of all, and describe keys that are not ours."""
        ...

    async def roll(self, name: str, *, ds_seen: bool = False) -> dict[str, Any]:
        """Replace the key of a zone or profile; raises RrdnsError for an unsafe step."""
        ...

    async def withdraw(self, name: str, *, ds_gone: bool = False) -> dict[str, Any]:
        """Make a zone or profile unsigned; raises RrdnsError for an unsafe step."""
        ...


def add_routes(routes: Routes, zones: SignedZones, *, control: bool) -> None:
    """Add `/api/v1/dnssec`; with `control`, also what changes keys."""

    async def others(name: str | None) -> dict[str, Any]:
        # Only those who may change something can make the server ask others.
        return {"others": await zones.other_keys(name)} if control else {}

    async def all_zones(_: Request) -> Reply:
        found = {"zones": zones.describe(), "troubles": zones.unusable()}
        return json_reply(found | await others(None))

    async def one_zone(request: Request) -> Reply:
        name = request.parts["name"]
        try:
            return json_reply(zones.describe_one(name) | await others(name))
        except RrdnsError as error:
            return error_reply(404, error)

    async def change(request: Request) -> Reply:
        name, verb = request.parts["name"], request.segments[-1]
        try:
            body = json.loads(await request.read() or b"{}")
            confirmed = isinstance(body, dict) and body.get("confirmed") is True
            if verb == "roll":
                return json_reply(await zones.roll(name, ds_seen=confirmed))
            return json_reply(await zones.withdraw(name, ds_gone=confirmed))
        except ValueError:
            return error_reply(400, "the body is not JSON")
        except RrdnsError as error:
            return error_reply(409, error)

    routes["GET", "/api/v1/dnssec"] = all_zones
    routes["GET", "/api/v1/dnssec/{name}"] = one_zone
    if control:
        routes["POST", "/api/v1/dnssec/{name}/roll"] = change
        routes["POST", "/api/v1/dnssec/{name}/withdraw"] = change
