"""What pages, metrics and alerts see of a running server: one moment of all its parts."""

import socket
import time
from functools import partial
from typing import TYPE_CHECKING

from rrdns.web.view import View

if TYPE_CHECKING:
    from rrdns.service.service import Service


def view_of(service: "Service") -> View:
    """Return the present moment."""
    publisher, checks = service.publisher, service.checking.checks
    return View(
        config=publisher.config,
        snapshot=publisher.table.snapshot,
        states=checks.states.copy(),
        flaps=service.conditions.tracker.flaps,
        generation=publisher.table.generation,
        ready=service.is_answering,
        troubles=service.troubles(),
        reload=service.reloads.state,
        traffic=service.answers.traffic(),
        probe_failures=checks.failures.copy(),
        probes_void=checks.voided,
        publish_seconds=publisher.seconds,
        started_at=service.started_at,
        executor=service.answers.executor,
        overrides=service.operator_overrides.current,
        saved_overrides=service.operator_overrides.saved,
        history=publisher.history,
        sources={
            **service.domain_lists.states(),
            **service.reloads.zone_files,
            **service.primaries.states(),
        },
        signed=service.signed_zones.view()._replace(pending=service.presigning.pending),
        secondaries=service.secondaries.states(),
        monotonic_now=time.monotonic(),
        unix_now=time.time(),
        audit=service.audits.audit,
        cluster=service.cluster_member.cluster,
        tlsa_since=service.tlsa_ages.since,
        name=publisher.config.server.identity or socket.gethostname(),
        leads_before=service.recent_leads.before,
        blind=checks.blind is not None,
        told=service.alerts.told,
        others=service.others.states,
        state_files=service.state_files(),
        digest=partial(service.digest.of, publisher.table.snapshot),
    )
