"""Decides from a snapshot whether a drain is safe, has taken effect, or is over."""

from collections.abc import Collection, Iterator, Mapping

from rrdns.model.hosts import Choice, Member
from rrdns.model.names import Name, to_text
from rrdns.model.rrtypes import AAAA, A
from rrdns.model.snapshot import Snapshot
from rrdns.model.targets import Health, Verdict
from rrdns.selection.overrides import Place, override_of


def covers(places: Collection[Place], member: Member) -> bool:
    """Return whether a host's member is one of these nodes or roles."""
    return (member.node, None) in places or (member.node, member.role) in places


def choices_of(snapshot: Snapshot, places: Collection[Place]) -> Iterator[Choice]:
    """Yield each use of these nodes or roles by a host."""
    for answer in snapshot.answers.values():
        yield from (each for each in answer.selection.choices if covers(places, each.member))


def endangered_hosts(snapshot: Snapshot, places: Collection[Place]) -> list[str]:
    """Return the hosts that would lose their last healthy address if `places` were drained.

    The addresses of a host's fallback count. IPv6 counts only for a host without IPv4 addresses,
    because many senders cannot use it. An address without a verdict may be the last one that works,
    but is no proof that another one does.
    """
    hosts = []
    for (name, rrtype), answer in snapshot.answers.items():
        if rrtype == AAAA and _choices(snapshot, name, A):
            continue
        selection = answer.selection
        choices = (*selection.choices, *_choices(snapshot, selection.host.fallback, rrtype))
        loses = any(_may_work(each) and covers(places, each.member) for each in choices)
        keeps = any(_works(each) and not covers(places, each.member) for each in choices)
        if selection.choices and loses and not keeps:
            hosts.append(to_text(name).removesuffix("."))
    return hosts


def _choices(snapshot: Snapshot, host: Name | None, rrtype: int) -> tuple[Choice, ...]:
    return () if host is None else snapshot.answers[host, rrtype].selection.choices


def _works(choice: Choice) -> bool:
    return choice.health is Health.UP or choice.is_full


def _may_work(choice: Choice) -> bool:
    return _works(choice) or choice.health in (Health.UNKNOWN, Health.PENDING)


def longest_ttl_seconds(snapshot: Snapshot, places: Collection[Place]) -> int:
    """Return how long resolvers may cache an address of `places`, also as another's fallback."""
    ttls = (
        answer.selection.host.ttl_of(rrtype)
        for (name, rrtype), answer in snapshot.answers.items()
        for host in (name, answer.selection.host.fallback)
        if any(covers(places, each.member) for each in _choices(snapshot, host, rrtype))
    )
    return max(ttls, default=0)


def drained(snapshot: Snapshot, places: Collection[Place]) -> Mapping[Place, bool]:
    """Return for each place whether an override takes it out of the answers."""
    overrides = {
        place: override_of(snapshot.overrides, place[0], place[1] or "") for place in places
    }
    return {
        place: held is not None and held[1].state is Verdict.DOWN
        for place, held in overrides.items()
    }
