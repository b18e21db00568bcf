"""Reads and validates `fallback`: the host to use when a host has too few healthy addresses."""

from collections.abc import Mapping

from rrdns.config.hostnames import check_hostname, from_value
from rrdns.config.report import Place, Report
from rrdns.model.hosts import Host
from rrdns.model.names import Name, to_text
from rrdns.model.targets import Family


class Fallbacks:
    """Collects the `fallback` settings, and validates them once all hosts are known."""

    def __init__(self, report: Report) -> None:
        self.report = report
        self._places: dict[Name, Place] = {}

    def read(self, path: tuple[str, ...], host: Name, apex: Name, written: str | None) -> Name:
        """Return the absolute name of a host's fallback, b"" if it has none."""
        if written is None:
            return b""
        place = self.report.at(*path, "fallback")
        try:
            name = check_hostname(from_value(written, apex))
        except ValueError as error:
            self.report.error(place, str(error))
            return b""
        self._places[host] = place
        return name

    def check(self, hosts: Mapping[Name, Host]) -> None:
        """Report fallbacks that name no host, form a cycle, or share no address family."""
        reported: set[Name] = set()
        for name, place in self._places.items():
            host = hosts[name]
            fallback = hosts.get(host.fallback or b"")
            if fallback is host:
                self.report.error(place, "a host cannot be its own fallback: name another host")
                continue
            if fallback is None:
                message = (
                    f"no host is named {to_text(host.fallback or b'')}: the fallback must be a"
                    " configured host"
                )
                self.report.error(place, message, needs=["zones"])
                continue
            cycle = _cycle(host, hosts)
            if cycle and reported.isdisjoint(cycle):
                reported.update(cycle)
                chain = ", then ".join(to_text(other) for other in (*cycle[1:], name))
                message = (
                    f"fallback loop: {to_text(name)} falls back to {chain}: remove one fallback"
                )
                self.report.error(place, message)
            elif not cycle and not _families(host) & _families(fallback):
                families = " or ".join(sorted(family.text for family in _families(host)))
                message = (
                    f"{to_text(fallback.name)} has no {families} address,"
                    " so it cannot serve as fallback"
                )
                self.report.warning(place, message, needs=["nodes", "zones"])


def _cycle(host: Host, hosts: Mapping[Name, Host]) -> list[Name]:
    """Return the hosts' names in the fallback loop that contains `host`, or [] without a loop."""
    names = [host.name]
    while (following := hosts.get(names[-1])) and following.fallback:
        if following.fallback == host.name:
            return names
        if following.fallback in names:
            break
        names.append(following.fallback)
    return []


def _families(host: Host) -> set[Family]:
    return {member.target.family for member in host.members}
