"""The View, a snapshot of the server's state from which every report is built.

This module has only frozen data, and pure functions that several reports need.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, NamedTuple

from rrdns.health.history import History
from rrdns.health.state import TargetState
from rrdns.model.assessment import UNASSESSED, Assessment, Assessments
from rrdns.model.balancers import balancers
from rrdns.model.conditions import Condition, condition
from rrdns.model.hosts import Choice, Host, Selection
from rrdns.model.names import to_text
from rrdns.model.settings import Config
from rrdns.model.snapshot import Snapshot
from rrdns.model.sources import SourceState
from rrdns.model.state_files import StateFileProblem
from rrdns.model.targets import Caution, Family, Override, Reason, Target, TargetKey
from rrdns.model.traffic import TrafficCounts
from rrdns.selection.overrides import NodeRole, override_of
from rrdns.selection.select import Overrides
from rrdns.status.feature_status import FeatureStatus
from rrdns.status.troubles import Trouble


@dataclass(frozen=True, slots=True)
class ReloadState:
    """The result of the last attempt to load the configuration; times are unix seconds.

    - `loaded_at`: when the active configuration was loaded.
    - `last_error`: the error of the last attempt, or None if it succeeded.
    - `in_part`: the new configuration is active, except for the bad lines and domain lists that
      `last_error` names.
    - `stale`: the files on disk were invalid at startup, so the server started with the last
      accepted configuration.
    """

    last_successful: bool
    last_success_at: float
    last_error: str | None
    loaded_at: float
    in_part: bool = False
    stale: bool = False


@dataclass(frozen=True, slots=True)
class ReloadResult:
    """The result of a reload: its changes and its errors, one line each.

    - `refused`: the new configuration was rejected, and the old one is still active.
    - `errors`: the reasons for a rejection. After an accepted reload, they describe the skipped
      lines of domain files and the lists in `held_back`.
    - `held_back`: the domain files that lost many domains, and the fetched lists that could not be
      accepted. Their last good lists stay active.
    - `warnings`: the same warnings that check-config prints.
    - `restart_needed`: the keys whose new values wait for a restart.
    """

    errors: Sequence[str] = ()
    changes: Sequence[str] = ()
    refused: bool = False
    held_back: Sequence[str] = ()
    warnings: Sequence[str] = ()
    restart_needed: Sequence[str] = ()


@dataclass(frozen=True)
class View:
    """The server's state at one moment, built for each request: all that the endpoints show.

    - `states`: the results of this server's own checks.
    - `assessments`: what counts for the answers, before overrides; in a cluster, by its vote.
    - `troubles`: the server's own faults.
    - `publish_seconds`: how long the last update of the answer table took.
    - `started_at`: the server's start time, in unix seconds.
    - `monotonic_now`, `unix_now`: the same moment on the scheduler's clock and on the wall clock.
    - `overrides`: the active overrides.
    - `saved_overrides`: the overrides that are saved on disk.
    - `history`: the events of the last 30 days.
    - `sources`: the state of each domain list, by source name.
    - `name`: this server's name.
    - `leads_before`: how often each address had been listed first, as counted a few minutes ago.
    - `digest`: returns a checksum of the served data. With a million domains it may take a second.
    - `features`: the result of `Component.status` of each loaded feature.
    """

    config: Config
    snapshot: Snapshot
    states: Mapping[TargetKey, TargetState]
    assessments: Assessments
    generation: int
    ready: bool
    troubles: tuple[Trouble, ...]
    reload: ReloadState
    traffic: TrafficCounts
    probe_failures: Mapping[tuple[TargetKey, Reason], int]
    probes_void: int
    publish_seconds: float
    started_at: float
    executor: str
    monotonic_now: float
    unix_now: float
    overrides: Overrides = field(default_factory=dict)
    saved_overrides: Overrides = field(default_factory=dict)
    history: History = field(default_factory=History)
    sources: Mapping[str, SourceState] = field(default_factory=dict)
    name: str = ""
    leads_before: Mapping[tuple[str, str], int] = field(default_factory=dict)
    blind: bool = False
    accepted_removals: int = 0
    digest: Callable[[], str] = str
    state_files: tuple[StateFileProblem, ...] = ()
    features: tuple[FeatureStatus, ...] = ()

    @property
    def healthy(self) -> bool:
        """Whether the server has no internal fault, such as a stall. Node health is irrelevant."""
        return not self.troubles

    @property
    def feature_keys(self) -> dict[str, Any]:
        """The keys that the features add to the status JSON."""
        return {key: value for each in self.features for key, value in each.keys.items()}

    @cached_property
    def balancers(self) -> frozenset[tuple[str, str]]:
        """The nodes and roles that stand for a load balancer."""
        return balancers(list(self.config.hosts()))

    def unix(self, monotonic: float) -> float:
        """Return the unix seconds of a time on the scheduler's clock."""
        return self.unix_now - (self.monotonic_now - monotonic)

    def assessment(self, target: Target) -> Assessment:
        """Return the assessment of a target that counts, before overrides."""
        return self.assessments.get(target.key, UNASSESSED)

    def state(self, target: Target) -> TargetState:
        """Return the state of this server's own checks of a target."""
        started = self.monotonic_now - (self.unix_now - self.started_at)
        return self.states.get(target.key) or TargetState(started)


class TargetUse(NamedTuple):
    """A health check target, with the node and role that it belongs to.

    An MX host that lists its own addresses takes the place of the node.
    """

    node: str
    role: str
    target: Target

    @property
    def labels(self) -> tuple[str, str, str, str]:
        """The values of the target labels: node, role, address, port."""
        return self.node, self.role, self.target.address, str(self.target.settings.port)

    def is_balancer(self, view: View) -> bool:
        """Return whether this is an address of a load balancer, and not of a node."""
        return (self.node, self.role) in view.balancers

    def override(self, view: View) -> tuple[NodeRole, Override] | None:
        """Return the active override for this address, and the node or role that it was set for."""
        return override_of(view.overrides, self.node, self.role)


def uses(config: Config) -> tuple[TargetUse, ...]:
    """Return each (node, role, address, port) that a host uses, once, in the order of the hosts."""
    by_place: dict[tuple[str, str, str, int], TargetUse] = {}
    for host in config.hosts():
        for member in host.members:
            target = member.target
            place = (member.node, member.role, target.address, target.settings.port)
            if place not in by_place:
                by_place[place] = TargetUse(member.node, member.role, target)
    return tuple(by_place.values())


def selections(view: View) -> Iterator[tuple[Host, Selection]]:
    """Yield each host with its selection in each family in which it has addresses."""
    for host in view.config.hosts():
        families = {member.target.family for member in host.members}
        for family in Family:
            answer = view.snapshot.answers.get((host.name, family.rrtype))
            if family in families and answer is not None:
                yield host, answer.selection


def conditions(view: View) -> dict[TargetUse, Condition]:
    """Return the condition of each address that a host uses, in the order of `uses`."""
    choices: dict[tuple[str, str, str, str], list[Choice]] = {}
    for _, selection in selections(view):
        for choice in selection.choices:
            member = choice.member
            use = TargetUse(member.node, member.role, member.target)
            choices.setdefault(use.labels, []).append(choice)
    found = {}
    for use in uses(view.config):
        forced = use.override(view)
        override = None if forced is None else forced[1]
        found[use] = condition(view.assessment(use.target), override, choices.get(use.labels, ()))
    return found


def held_until(view: View, target: Target) -> float | None:
    """Return when a target's flap damping ends if no further check fails, in unix seconds.

    Returns None if this server has no end time, as when only its peers hold the target out.
    """
    until = view.state(target).flaps.held_until
    return None if until is None else view.unix(until)


def is_flapping(view: View, target: Target) -> bool:
    """Return whether a target fails again and again, with or without flap damping."""
    return view.state(target).flaps.is_flapping or view.assessment(target).is_damped


def hosts_rejecting_sender(view: View) -> set[str]:
    """Return the hosts whose mail may all bounce at MAIL FROM.

    Such a host returns an address that has begun to reject the null sender, and none that passes
    that step. Other hosts do not help, because a sender tries no further MX after a 5xx reply.
    """
    rejecting = {
        key
        for key, state in view.states.items()
        if any(warning.caution is Caution.SENDER_REJECTED for _, warning in state.warnings)
    }
    if not rejecting:
        return set()
    passing = {key for key, state in view.states.items() if "mail" in state.tested}
    if _has_odd_node(view, rejecting, passing):
        # Each check of a load balancer may reach that node, so its replies depend on chance.
        rejecting &= {use.target.key for use in uses(view.config) if not use.is_balancer(view)}
    returned: dict[str, set[TargetKey]] = {}
    for host, selection in selections(view):
        keys = (member.target.key for member in selection.selected)
        returned.setdefault(to_text(host.name), set()).update(keys)
    return {name for name, keys in returned.items() if keys & rejecting and not keys & passing}


def _has_odd_node(view: View, begun: set[TargetKey], passing: set[TargetKey]) -> bool:
    """Return whether only some nodes of one host have `begun` to reject the sender.

    A balancer's fallback usually has the nodes behind it, so there a node counts even after a
    reset. Elsewhere that would silence the balancer for good, without any warning.
    """
    rejecting = {key for key, state in view.states.items() if state.rejects_sender}
    hosts = list(view.config.hosts())
    fallbacks = {
        host.fallback
        for host in hosts
        if any((each.node, each.role) in view.balancers for each in host.members)
    }
    for host in hosts:
        nodes = (each for each in host.members if (each.node, each.role) not in view.balancers)
        keys = {each.target.key for each in nodes}
        if keys & (rejecting if host.name in fallbacks else begun) and keys & passing:
            return True
    return False


def in_rotation(view: View) -> frozenset[TargetUse]:
    """Return the node addresses that are in rotation for at least one MX host."""
    rotating: set[TargetUse] = set()
    for host, selection in selections(view):
        answered = {member.target.address for member in selection.selected}
        rotating.update(
            TargetUse(member.node, member.role, member.target)
            for member in host.considered(selection.family)
            if member.target.address in answered
        )
    return frozenset(rotating)
