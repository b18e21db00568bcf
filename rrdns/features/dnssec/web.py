"""DNSSEC over HTTP: a table of the status page, metrics, and the routes under /api/v1/dnssec."""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from html import escape
from types import MappingProxyType
from typing import Any, NamedTuple, Protocol

from rrdns.model.errors import RrdnsError
from rrdns.model.names import from_text
from rrdns.web.feature_status import FeatureMetric, FeatureStatus
from rrdns.web.html_table import html_table, state_html
from rrdns.web.metric_family import Rows
from rrdns.web.replies import Reply, error_reply, json_reply
from rrdns.web.routes import Request, Routes
from rrdns.web.words import age_text


class SignedView(NamedTuple):
    """The DNSSEC state for the HTTP endpoints.

    - `zones`: the signed zones, in the format of `/api/v1/dnssec`.
    - `signatures`, `failures`: counters since startup.
    - `pending`: for each profile, the number of domains whose signatures are not precomputed yet.
    """

    zones: Sequence[Mapping[str, Any]] = ()
    signatures: int = 0
    failures: int = 0
    pending: Mapping[str, int] = MappingProxyType({})


def status(signed: SignedView) -> FeatureStatus:
    """Return the DNSSEC part of the status."""
    at_risk = [
        {"zone": zone["zone"], "parent": zone["parent"]["state"], "trouble": zone["trouble"]}
        for zone in signed.zones
        if zone["trouble"] is not None
    ]
    return FeatureStatus(
        {"signed_zones": at_risk}, metrics=metrics(signed), html=partial(_table, signed)
    )


def _table(signed: SignedView, unix_now: float) -> Iterator[str]:
    """Yield the table of the status page; nothing without signed zones."""
    if not signed.zones:
        return
    from rrdns.features.dnssec.rollover import ParentState

    styles = {"not asked": ("soft", "not checked"), "foreign": ("down", "matches no key")}
    rows = []
    for zone in signed.zones:
        keys = ", ".join(str(key["tag"]) for key in zone["keys"] if key["active"])
        parent = str(zone["parent"]["state"])
        colour = "up" if parent == ParentState.MATCH else "unknown"
        state = state_html(*styles.get(parent, (colour, parent)))
        expiry = age_text(zone["expires"] - unix_now)
        rows.append((escape(zone["zone"]), keys, expiry, state, escape(zone["next"]["text"])))
    yield "<h2>Signed zones</h2>\n"
    headers = ("zone", "key tags", "signatures expire in", "DS at the parent", "next step")
    yield from html_table(headers, rows)


def _parent_ds(signed: SignedView) -> Rows:
    if not signed.zones:
        return
    from rrdns.features.dnssec.rollover import ParentState

    for zone in signed.zones:
        for state in ParentState:
            yield (zone["zone"], str(state)), zone["parent"]["state"] == state


def metrics(signed: SignedView) -> tuple[FeatureMetric, ...]:
    """Return the DNSSEC metrics."""
    return (
        FeatureMetric("rrdns_dnssec_signature_expiry_timestamp_seconds", "gauge",
            "Earliest expiration of the signatures now served for a zone, in unix seconds.",
            ("zone",), lambda: [((zone["zone"],), zone["expires"]) for zone in signed.zones]),
        FeatureMetric("rrdns_dnssec_parent_ds", "gauge",
            "State of a zone's DS records at its parent; the series of the current state is 1.",
            ("zone", "state"), partial(_parent_ds, signed)),
        FeatureMetric("rrdns_dnssec_signatures_total", "counter", "Signatures that were made.",
            (), lambda: [((), signed.signatures)]),
        FeatureMetric("rrdns_dnssec_pending", "gauge",
            "Domains of a signed profile that are not signed yet.",
            ("profile",), lambda: [((name,), count) for name, count in signed.pending.items()]),
        FeatureMetric("rrdns_dnssec_failures_total", "counter",
            "Failures to use a key or to sign a zone.", (), lambda: [((), signed.failures)]),
    )  # fmt: skip


class SignedZones(Protocol):
    """The server interface that the DNSSEC routes call."""

    def describe(self) -> list[dict[str, Any]]:
        """Return all signed zones and profiles."""
        ...

    def unusable(self) -> list[str]:
        """Describe the keys that cannot be used."""
        ...

    def describe_one(self, name: str) -> dict[str, Any]:
        """Describe one zone or profile; raises RrdnsError if it is not signed."""
        ...

    async def other_keys(self, name: str | None) -> list[str]:
        """Query the peers of one zone, or of all zones, and describe keys that differ from ours."""
        ...

    async def roll(self, name: str, *, ds_seen: bool = False) -> dict[str, Any]:
        """Replace the key of a zone or profile; raises RrdnsError for an unsafe step."""
        ...

    async def withdraw(self, name: str, *, ds_gone: bool = False) -> dict[str, Any]:
        """Make a zone or profile unsigned; raises RrdnsError for an unsafe step."""
        ...


class _NoSignedZones(SignedZones):
    """Gives the replies of a server that has never loaded DNSSEC."""

    def describe(self) -> list[dict[str, Any]]:
        return []

    def unusable(self) -> list[str]:
        return []

    def describe_one(self, name: str) -> dict[str, Any]:
        try:
            if not name.startswith("profile:"):
                from_text(name)
        except ValueError as error:
            raise RrdnsError(str(error)) from None
        raise RrdnsError(f"{name} is not signed here: see rrdns dnssec status")

    async def other_keys(self, name: str | None) -> list[str]:  # noqa: ARG002
        return []

    async def roll(self, name: str, *, ds_seen: bool = False) -> dict[str, Any]:  # noqa: ARG002
        return self.describe_one(name)

    async def withdraw(self, name: str, *, ds_gone: bool = False) -> dict[str, Any]:  # noqa: ARG002
        return self.describe_one(name)


def add_routes(routes: Routes, backend: Callable[[], SignedZones | None], *, control: bool) -> None:
    """Add the `/api/v1/dnssec` routes; with `control`, also the routes that change keys."""

    def zones() -> SignedZones:
        return backend() or _NoSignedZones()

    async def others(name: str | None) -> dict[str, Any]:
        # Only clients of the control socket can make the server query its peers.
        return {"others": await zones().other_keys(name)} if control else {}

    async def all_zones(_: Request) -> Reply:
        report = {"zones": zones().describe(), "troubles": zones().unusable()}
        return json_reply(report | await others(None))

    async def one_zone(request: Request) -> Reply:
        name = request.parts["name"]
        try:
            return json_reply(zones().describe_one(name) | await others(name))
        except RrdnsError as error:
            return error_reply(404, error)

    async def change(request: Request) -> Reply:
        name, action = request.parts["name"], request.segments[-1]
        try:
            body = json.loads(await request.read() or b"{}")
            confirmed = isinstance(body, dict) and body.get("confirmed") is True
            if action == "roll":
                return json_reply(await zones().roll(name, ds_seen=confirmed))
            return json_reply(await zones().withdraw(name, ds_gone=confirmed))
        except ValueError:
            return error_reply(400, "the body is not JSON")
        except RrdnsError as error:
            return error_reply(409, error)

    routes["GET", "/api/v1/dnssec"] = all_zones
    routes["GET", "/api/v1/dnssec/{name}"] = one_zone
    if control:
        routes["POST", "/api/v1/dnssec/{name}/roll"] = change
        routes["POST", "/api/v1/dnssec/{name}/withdraw"] = change
