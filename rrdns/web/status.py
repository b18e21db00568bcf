"""The JSON of `/api/v1/status`, made from a View; docs/api.md explains the keys."""

from collections.abc import Iterator
from typing import Any

from rrdns import __version__
from rrdns.model.hosts import Host, Selection
from rrdns.model.names import suffix_offsets, to_text
from rrdns.model.sources import SourceState
from rrdns.model.targets import Override
from rrdns.selection.overrides import Place, idle
from rrdns.web.check_results import check_entries
from rrdns.web.view import (
    TargetUse,
    View,
    exceptions,
    held_until,
    in_rotation,
    is_flapping,
    selections,
    uses,
)


def status(view: View) -> dict[str, Any]:
    """Return the whole status; times are unix seconds, durations seconds."""
    return {**summary(view), "nodes": list(nodes(view)), "hosts": list(hosts(view))}


def summary(view: View) -> dict[str, Any]:
    """Return the status without its lists of nodes and hosts, which can be large."""
    config: dict[str, Any] = {
        "sha256": view.config.sha256,
        "loaded": view.reload.loaded_at,
        "last_error": view.reload.last_error,
    }
    if view.reload.last_error is not None:
        config["in_part"] = view.reload.in_part
        config["stale"] = view.reload.stale
    document = {
        "name": view.name,
        "version": __version__,
        "generation": view.generation,
        "ready": view.ready,
        "troubles": list(view.troubles),
        "blind": view.blind,
        "config": config,
        "answers": {"digest": view.digest()},
        "domains": view.config.domain_count,
        "overrides": list(overrides(view)),
        # These keys exist even if the features that fill them are not loaded.
        "secondaries": [],
        "other_servers": [],
        "signed_zones": [],
    }
    document["state_files"] = [each._asdict() for each in view.state_files]
    if view.sources:
        document["sources"] = [_source(view, name, state) for name, state in view.sources.items()]
    if concerns := [concern for feature in view.features for concern in feature.concerns]:
        document["concerns"] = [
            {"level": level.name.lower(), "text": text} for level, text in concerns
        ]
    return {**document, **view.feature_keys}


def _source(view: View, name: str, state: SourceState) -> dict[str, Any]:
    return {
        "source": name,
        "domains": state.domains,
        "age": state.age_seconds(view.unix_now),
        "held_back": state.held_back,
        "trouble": state.trouble,
        "odd": state.odd,
        "first_odd": state.first_odd,
        "zones": dict(state.zones),
    }


def overrides(view: View) -> Iterator[dict[str, Any]]:
    """Yield an entry for each override, even if its node or role is no longer configured."""
    without_use = idle(view.overrides, view.config)
    for place, override in view.overrides.items():
        yield {
            "node": place[0],
            **override_entry(place, override),
            "idle": place in without_use,
            "kept": view.saved_overrides.get(place) == override,
        }


def override_entry(place: Place, override: Override) -> dict[str, Any]:
    """Return an override as an object for JSON; `role` is None if it is for a whole node."""
    return {
        "role": place[1],
        "state": str(override.state),
        "since": override.since,
        "until": override.until,
        "reason": override.reason,
    }


def nodes(view: View) -> Iterator[dict[str, Any]]:
    """Yield an entry for each address that a host uses, with its node and role."""
    answered, (full, held_out) = in_rotation(view), exceptions(view)
    for use in uses(view.config):
        yield {
            **node_entry(view, use),
            "in_rotation": use in answered,
            "full": use in full,
            "flapping": is_flapping(view, use.target),
            "held_out": {"until": held_until(view, use.target)} if use in held_out else None,
        }


def node_entry(view: View, use: TargetUse) -> dict[str, Any]:
    """Return the status entry of a node's address: its state, health checks and override."""
    state, assessment = view.state(use.target), view.assessment(use.target)
    verdict, since = assessment.verdict, view.unix(state.since)
    forced = use.override(view)
    probed = {"state": str(state.verdict), "since": since}
    added = {
        key: value for each in view.features for key, value in each.node_keys(use.target).items()
    }
    since = added.pop("since", since)
    return {
        "node": use.node,
        "role": use.role,
        "address": use.target.address,
        "port": use.target.settings.port,
        "state": str(verdict if forced is None else forced[1].state),
        "probed": probed,
        "override": None if forced is None else override_entry(*forced),
        "since": since if forced is None else forced[1].since,
        "certificate_invalid_for": sorted(assessment.invalid_for),
        **check_entries(view, use.target),
        **added,
    }


def hosts(view: View) -> Iterator[dict[str, Any]]:
    """Yield an entry for each MX host and each address family in which it has addresses."""
    for host, selection in selections(view):
        yield _host(view, host, selection)


def _host(view: View, host: Host, selection: Selection) -> dict[str, Any]:
    name = to_text(host.name)
    answered = [member.target.address for member in selection.selected]
    own = [member.target.address for member in host.considered(selection.family)]
    # Include addresses that are now out of rotation: they were listed first in earlier answers, and
    # count towards the percentages.
    leads = {
        address: view.traffic.leads.get((name, address), 0)
        for address in dict.fromkeys((*own, *answered))
    }
    withheld, places = view.snapshot.withheld, suffix_offsets(host.name)
    return {
        "host": name,
        "family": str(selection.family),
        **({"withheld": True} if any(host.name[at:] in withheld for at in places) else {}),
        "failopen": selection.failopen,
        "degraded": selection.degraded,
        "addresses": answered,
        "leads": leads,
        "recent_leads": {
            address: count - view.leads_before.get((name, address), 0)
            for address, count in leads.items()
        },
    }
