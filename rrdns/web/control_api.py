"""The control socket's commands, which change the server or make it query its peers."""

import json
from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from rrdns.config.scalars import duration
from rrdns.features.acme.model import LONGEST_SECONDS
from rrdns.features.peers import web as others
from rrdns.features.peers.model import PeerStatus
from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import RefusedError, RrdnsError
from rrdns.selection.overrides import NoSuchNodeError, OverrideRequest, OverrideResult
from rrdns.web import targets
from rrdns.web.app import Backend
from rrdns.web.domains import read_object
from rrdns.web.overrides import done_entry, read_override, read_seconds
from rrdns.web.replies import Reply, error_reply, json_reply
from rrdns.web.routes import Request, Routes
from rrdns.web.view import ReloadResult

_read_short = duration(1, LONGEST_SECONDS)


class Control(Backend, Protocol):
    """The part of the server that the control socket's commands use."""

    async def reload(self, *, accept: bool = False) -> ReloadResult:
        """Reload the configuration; with `accept`, even if it has lost many domains.

        A refused configuration changes nothing.
        """
        ...

    async def compare(self, servers: Sequence[Endpoint]) -> Sequence[PeerStatus]:
        """Compare our answers with those of the given name servers, or of the configured peers."""
        ...

    async def set_texts(self, host: str, texts: list[str], seconds: float) -> dict[str, list[str]]:
        """Publish ACME challenge records; return the peers that lack them. Raises RrdnsError."""
        ...

    async def override(self, request: OverrideRequest) -> OverrideResult:
        """Apply an operator's override; raises NoSuchNodeError if it matches no node."""
        ...

    async def drain(self, body: bytes) -> Mapping[str, Any]:
        """Start, end or check a drain on all servers; return the report.

        Raises ValueError, NoSuchNodeError, and RefusedError if the drain is unsafe.
        """
        ...

    async def try_alerts(self) -> Mapping[str, str | None]:
        """Send a test message on each notification channel; return the delivery errors."""
        ...


def add_control_routes(routes: Routes, control: Control) -> None:
    """Add the commands to the application of the control socket."""
    endpoints = _Endpoints(control)
    routes["PUT", "/api/v1/acme/{host}"] = endpoints.set_texts
    routes["POST", "/api/v1/reload"] = endpoints.reload
    routes["POST", "/api/v1/alerts/test"] = endpoints.try_alerts
    routes["GET", "/api/v1/compare"] = endpoints.compare
    routes["POST", "/api/v1/drain"] = endpoints.drain
    routes["GET", "/api/v1/targets"] = endpoints.targets
    routes["PUT", "/api/v1/nodes/{name}"] = endpoints.override
    routes["PUT", "/api/v1/nodes/{name}/{role}"] = endpoints.override


class _Endpoints:
    def __init__(self, backend: Control) -> None:
        self._backend = backend

    async def try_alerts(self, _: Request) -> Reply:
        return json_reply({"hooks": dict(await self._backend.try_alerts())})

    async def reload(self, request: Request) -> Reply:
        try:
            accept = _may_lose(await request.read())
        except ValueError as error:
            return error_reply(400, error)
        done = await self._backend.reload(accept=accept)
        restart = {"restart_needed": list(done.restart_needed)} if done.restart_needed else {}
        if done.refused:
            return json_reply({"ok": False, "errors": list(done.errors), **restart}, status=422)
        answer = {"ok": True, "changes": list(done.changes), **restart}
        if done.warnings:
            answer["warnings"] = list(done.warnings)
        if done.errors:
            answer |= {"errors": list(done.errors), "held_back": list(done.held_back)}
        return json_reply(answer)

    async def targets(self, _: Request) -> Reply:
        return json_reply(targets.document(targets.checked(self._backend.view().config)))

    async def set_texts(self, request: Request) -> Reply:
        host = request.parts["host"]
        try:
            body = read_object(await request.read(), ("texts", "for"))
            texts, seconds = body.get("texts"), read_seconds(body.get("for", "10m"), _read_short)
            if not isinstance(texts, list) or not all(isinstance(text, str) for text in texts):
                raise ValueError('`texts` must be a list of strings, as in {"texts": ["..."]}')
            outcome = await self._backend.set_texts(host, texts, seconds)
        except (ValueError, RrdnsError) as error:
            return error_reply(400, error)
        return json_reply({"ok": True, **outcome})

    async def compare(self, request: Request) -> Reply:
        try:
            peers = await self._backend.compare(
                others.read_servers(request.query.get("server", []))
            )
        except ValueError as error:
            return error_reply(400, error)
        answer: dict[str, object] = {"other_servers": [others.document(each) for each in peers]}
        # Include this server's own faults: they may explain why its answers differ from its peers'.
        if troubles := self._backend.troubles():
            answer["troubles"] = list(troubles)
        return json_reply(answer)

    async def drain(self, request: Request) -> Reply:
        try:
            return json_reply(dict(await self._backend.drain(await request.read())))
        except ValueError as error:
            return error_reply(400, error)
        except NoSuchNodeError as error:
            return error_reply(404, error)
        except RefusedError as error:
            return error_reply(409, error)

    async def override(self, request: Request) -> Reply:
        pattern = "/".join(request.parts.values())
        try:
            wanted = read_override(pattern, await request.read())
            return json_reply(done_entry(await self._backend.override(wanted)))
        except ValueError as error:
            return error_reply(400, error)
        except NoSuchNodeError as error:
            return error_reply(404, error)


def _may_lose(body: bytes) -> bool:
    """Return the flag `accept` of a reload request, which confirms the removal of many domains."""
    try:
        options = json.loads(body or b"{}")
    except (ValueError, RecursionError):
        raise ValueError("the body is not JSON") from None
    if not isinstance(options, dict) or not isinstance(options.get("accept", False), bool):
        raise ValueError('the body must be empty or {"accept": true}')
    return bool(options.get("accept", False))
