"""The status messages about certificates that pass the checks, but stop mail now or soon."""

from collections.abc import Iterator

from rrdns.model.abridged import abridged
from rrdns.model.hosts import Host
from rrdns.model.names import to_bare_text
from rrdns.model.targets import EXPIRY_WARNING_DAYS, EXPIRY_WARNING_SHARE, Target, TlsaRecords
from rrdns.model.zone_map import own_zones
from rrdns.status.concerns import Concern, Level
from rrdns.status.node_concerns import SHOWN
from rrdns.status.view import View, selections
from rrdns.status.words import age_text


def expiring(view: View) -> Iterator[Concern]:
    """Yield the nodes that `verify` will soon remove, the most urgent first."""
    seconds_left: dict[str, float] = {}
    for _, selection in selections(view):
        for choice in selection.choices:
            node, target = choice.member.node, choice.member.target
            if not target.settings.verify or choice.is_down:
                continue
            if seconds := _seconds_left_if_due(view, target):
                seconds_left[node] = min(seconds, seconds_left.get(node, seconds))
    if seconds_left:
        nodes = sorted(seconds_left, key=lambda node: seconds_left[node])
        texts = [f"{node} in {age_text(seconds_left[node])}" for node in nodes]
        yield Concern(Level.WARNING, f"certificate expires: {abridged(texts, SHOWN)}")


def _seconds_left_if_due(view: View, target: Target) -> float | None:
    last = view.state(target).fast.last
    tls = None if last is None else last.tls
    if tls is None or tls.earliest_expiry is None or tls.lifetime_seconds is None:
        return None
    seconds = tls.earliest_expiry - view.unix_now
    limit = min(EXPIRY_WARNING_DAYS * 86400, EXPIRY_WARNING_SHARE * tls.lifetime_seconds)
    return seconds if 0 < seconds < limit else None


def mismatched(view: View) -> Iterator[Concern]:
    """Yield the nodes in DNS that DANE senders refuse; critical if an answer has no others."""
    # Senders ignore TLSA records in an unsigned zone, even below a signed one.
    with_dane = {
        host.name
        for apex, zone in own_zones(view.config.zones).items()
        for host in zone.contents.hosts.values()
        if host.tlsa and apex in view.snapshot.signed
    }
    nodes, level = set[str](), Level.WARNING
    for host, selection in selections(view):
        if host.name not in with_dane:
            continue
        refused = [each for each in selection.selected if _is_mismatch(view, host, each.target)]
        nodes.update(each.node for each in refused)
        if refused and len(refused) == len(selection.selected):
            level = Level.CRITICAL
    if nodes:
        text = "certificate matches no TLSA record (see `rrdns tlsa`)"
        yield Concern(level, f"{text}: {abridged(sorted(nodes), SHOWN)}")


def _is_mismatch(view: View, host: Host, target: Target) -> bool:
    last = view.state(target).fast.last
    return last is not None and TlsaRecords(to_bare_text(host.name), ()) in last.tlsa
