"""Decides from a snapshot whether a drain is safe, has taken effect, or is over."""

from collections.abc import Collection, Iterator, Mapping

from rrdns.model.hosts import Choice, Member
from rrdns.model.names import Name, to_text
from rrdns.model.rrtypes import AAAA, A
from rrdns.model.snapshot import Snapshot
from rrdns.model.targets import Verdict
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

    The addresses of a host's fallback count as its own. IPv6 counts only for a host without IPv4
    addresses, because many senders cannot use it. An address whose health is unknown is protected
    like a healthy one, but does not count as a replacement for another.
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
    return choice.assessment.verdict is Verdict.UP or choice.is_full


def _may_work(choice: Choice) -> bool:
    return _works(choice) or choice.assessment.verdict is Verdict.UNKNOWN


def longest_ttl_seconds(snapshot: Snapshot, places: Collection[Place]) -> int:
    """Return the longest TTL of any host that may return an address of these nodes or roles.

    This includes hosts that return the address only through their fallback.
    """
    ttls = (
        answer.selection.host.ttl_of(rrtype)
        for (name, rrtype), answer in snapshot.answers.items()
        for host in (name, answer.selection.host.fallback)
        if any(covers(places, each.member) for each in _choices(snapshot, host, rrtype))
    )
    return max(ttls, default=0)


def drained(snapshot: Snapshot, places: Collection[Place]) -> Mapping[Place, bool]:
    """Return for each node or role whether an override removes it from DNS answers."""
    overrides = {
        place: override_of(snapshot.overrides, place[0], place[1] or "") for place in places
    }
    return {
        place: held is not None and held[1].state is Verdict.DOWN
        for place, held in overrides.items()
    }
